import type { CoreContext } from '../../core-context.ts';
import type { EntryWriter } from '../../records/entry-writer.ts';
import { RecordType, writeSequences } from '../../records/records.ts';
import type { EarlyDelivery } from '../state/early-deliveries.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Ack, LeaseToken, SettleReport } from '../../queue-types.ts';
import { reportAcked, reportLeasesEnded } from '../reports/deliveries.ts';
import { isReporting } from '../reports/reporting.ts';
import { BrokerError } from '../../errors.ts';
import type { TransactionalSource } from './plan.ts';
import type { SendOptions } from '../../send-types.ts';

/** Acks in the journal entry of a send. Their messages are removed only if that entry becomes durable. */
export class TransactionalAcks implements TransactionalSource {
  readonly takesEffect = 'when-durable';
  readonly isReportedLast: boolean;
  readonly #core: CoreContext;
  readonly #tokens: readonly LeaseToken[];
  /** These messages cannot be redelivered until the outcome of the entry is known. */
  readonly #leaving = new Map<number, EarlyDelivery>();
  /** The reports for message events, by slot. */
  #reports: Map<number, SettleReport> | undefined;
  #hasBegun = false;

  /** Throws `lease-lost` unless every token is valid. See `Transaction` for the exception. */
  constructor(core: CoreContext, tokens: readonly Ack[], form: SendOptions['form']) {
    const isTransfer = form === 'queue-transfer';
    this.#core = core;
    this.#tokens = tokens;
    this.isReportedLast = isTransfer;
    if (form === 'transaction' && core.peerPartitions === undefined) return;
    const { byName, table, early } = core.queues;
    // Refuse a token that occurs twice. After a crash, a delivery and its redelivery can have the same token, and only one
    // of them may count.
    const seen = new Set<number>();
    const isTaken = (slot: number): boolean =>
      isTransfer ? early.at(slot) !== undefined : early.isLeaving(slot) || seen.has(slot);
    for (const { channel, sequence, attempt, report } of tokens) {
      const slot = byName.get(channel)?.groupedQueue.inFlight.get(sequence);
      if (slot === undefined || table.count(slot) !== attempt || isTaken(slot))
        throw new BrokerError('lease-lost', `The lease on message ${sequence} of '${channel}' has ended`);
      if (!isTransfer) seen.add(slot);
      if (report !== undefined) (this.#reports ??= new Map()).set(slot, report);
    }
  }

  /** Whether any of the messages is in a durable queue, which makes a journal entry necessary. */
  get durable(): boolean {
    for (const groupedQueue of this.#owned().keys()) if (groupedQueue.settings.durable) return true;
    return false;
  }

  /** The slots of the tokens that are still valid, by queue. A repeated token counts once. */
  #owned(): Map<GroupedQueue, Set<number>> {
    const { byName, table } = this.#core.queues;
    const owned = new Map<GroupedQueue, Set<number>>();
    for (const token of this.#tokens) {
      const groupedQueue = byName.get(token.channel)?.groupedQueue;
      const slot = groupedQueue?.inFlight.get(token.sequence);
      if (groupedQueue === undefined || slot === undefined || table.count(slot) !== token.attempt) continue;
      // Skip a token that was not valid when the entry was written. After a crash a token may become valid again, but the
      // entry does not include it.
      if (this.#hasBegun && !this.#leaving.has(slot)) continue;
      const slots = owned.get(groupedQueue);
      if (slots === undefined) owned.set(groupedQueue, new Set([slot]));
      else slots.add(slot);
    }
    return owned;
  }

  /** Writes the remove records into an open entry. */
  write(w: EntryWriter): void {
    const { table } = this.#core.queues;
    for (const [groupedQueue, slots] of this.#owned()) {
      if (!groupedQueue.settings.durable) continue;
      w.u8(RecordType.remove);
      w.u32(groupedQueue.base.id);
      writeSequences(
        w,
        [...slots].map((slot) => table.sequence(slot)),
      );
    }
  }

  /** Call when the entry is about to be appended. */
  begin(): void {
    const { early } = this.#core.queues;
    for (const slots of this.#owned().values())
      for (const slot of slots) this.#leaving.set(slot, early.leave(slot));
    this.#hasBegun = true;
  }

  /** The write failed, so the messages stay in flight. */
  lose(): void {
    for (const [slot, delivery] of this.#leaving) this.#core.queues.early.stay(slot, delivery);
  }

  /** The entry is durable, so the messages are removed. */
  commit(): void {
    const { queues } = this.#core;
    for (const [groupedQueue, slots] of this.#owned()) {
      if (isReporting(this.#core))
        reportLeasesEnded(this.#core, groupedQueue, slots, { event: 'acked', onlyDelivered: true });
      for (const slot of slots) {
        const report = this.#reports?.get(slot);
        if (report !== undefined) reportAcked(this.#core, groupedQueue, [slot], report);
        const queue = queues.byId.get(queues.table.queue(slot));
        groupedQueue.countAcknowledged(slot);
        if (queue !== undefined) queues.remove(queue, slot);
      }
    }
  }
}
