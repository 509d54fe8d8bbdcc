import { unpinned } from '../../../base/memory/owned-bytes.ts';
import type {
  BrowsedMessage,
  BrowsePage,
  BrowseRequest,
  TakeOrder,
  TakeOutcome,
  TakeRequest,
} from '../../browse-types.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import { DamagedBytes } from '../../ports/journal.ts';
import { notLeader } from '../../ports/leadership.ts';
import type { Mover } from '../dead-letter/mover.ts';
import { MessageOut } from '../dispatch/delivery.ts';
import type { QueueLimits } from '../limits/queue-limits.ts';
import { reportDrop } from '../reports/drops.ts';
import { refuseWhenFarBehind } from '../state/backlog.ts';
import type { Bodies } from '../state/bodies.ts';
import type { Channels } from '../channels.ts';
import { readOrDamage } from '../state/stored-bytes.ts';
import type { Effects } from '../state/effects.ts';
import { SlotSearch, type Found } from './slot-search.ts';

interface Parts {
  readonly channels: Channels;
  readonly bodies: Bodies;
  readonly effects: Effects;
  readonly mover: Mover;
  readonly limits: QueueLimits;
  readonly serveDirty: () => void;
}

/** Reads, moves and deletes messages anywhere in a queue, for operators. See `Broker.browse` and `Broker.take`. */
export class Browser {
  readonly #core: CoreContext;
  readonly #parts: Parts;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#parts = parts;
  }

  async browse({ channel, select, max, maxBytes }: BrowseRequest): Promise<BrowsePage> {
    const place = this.#parts.channels.forConsumer(channel, false);
    const search = new SlotSearch(this.#core.queues, place);
    const newest = place.groupedQueue.nextSequence - 1;
    const found = await ('refs' in select
      ? search.byRefs(select.refs)
      : search.first({ ...select, upTo: select.upTo ?? newest }, max + 1));
    const messages: BrowsedMessage[] = [];
    let bytes = 0;
    for (const [i, one] of found.entries()) {
      if (i >= max || bytes >= maxBytes) return { messages, last: found[i - 1]?.sequence, newest };
      const state = search.stateOf(one);
      if (state === undefined || ('state' in select && select.state !== 'any' && state !== select.state))
        continue;
      bytes += this.#core.queues.table.length(one.slot);
      const message = await this.#read(one.slot);
      if (message !== undefined) messages.push(Object.assign(message, { state }));
    }
    return { messages, last: undefined, newest };
  }

  /** Undefined for a damaged message, which the next delivery sets aside. */
  async #read(slot: number): Promise<MessageOut | undefined> {
    const { queues, translators } = this.#core;
    const { table } = queues;
    const source = { payload: new Uint8Array(0), translators, leaseEndsAt: undefined };
    const message = new MessageOut(queues.queueOf(slot), slot, table, source);
    const bytes =
      this.#parts.bodies.peek(slot) ??
      (await readOrDamage(this.#core, table.position(slot), table.length(slot)));
    if (bytes instanceof DamagedBytes) return undefined;
    message.fill(unpinned(bytes));
    return message;
  }

  async take(request: TakeRequest): Promise<readonly TakeOutcome[]> {
    const { channel, orders } = request;
    const search = new SlotSearch(this.#core.queues, this.#parts.channels.forConsumer(channel, false));
    const found = await search.byRefs(orders);
    if (!this.#core.leadership.held) throw notLeader();
    refuseWhenFarBehind(this.#core);
    const outcomes = orders.map((): TakeOutcome => ({ status: 'gone' }));
    const taking = found.map(async (one) => {
      const state = search.stateOf(one);
      if (state === undefined) return;
      const enqueuedAt = this.#core.queues.table.enqueuedAt(one.slot);
      const at = orders.findIndex(
        (order) => order.sequence === one.sequence && order.enqueuedAt === enqueuedAt,
      );
      const counts = state === 'in-flight' ? this.#countsOfHolder(one) : undefined;
      const outcome: TakeOutcome =
        state === 'in-flight' && !(request.inFlight === 'take' && this.#isLeased(one))
          ? { status: state }
          : await this.#takeOne(search, one, orders[at] as TakeOrder, request);
      if (counts !== undefined && outcome.status === 'taken') counts.taken++;
      outcomes[at] = outcome;
    });
    await Promise.all(taking);
    this.#parts.serveDirty();
    await new Promise<void>((commit, lose) =>
      this.#core.pipeline.whenDurable({ position: -1, commit, lose }),
    );
    return outcomes;
  }

  /** See `CountedConsumer.taken`. Undefined for a lease that has a deadline. */
  #countsOfHolder({ slot }: Found): { taken: number } | undefined {
    const { queues } = this.#core;
    if (queues.deadlines.of(slot) !== undefined || queues.queueOf(slot).lock !== undefined) return undefined;
    return queues.queueOf(slot).groupedQueue.receivers?.countsOf(queues.table.holder(slot));
  }

  /** False while the message is being read for a delivery or a move, and for an early delivery that is not durable yet. */
  #isLeased({ slot, sequence }: Found): boolean {
    const { queues } = this.#core;
    return (
      queues.queueOf(slot).groupedQueue.inFlight.get(sequence) === slot && queues.early.at(slot) === undefined
    );
  }

  /** The message leaves its place before the first `await`. */
  async #takeOne(
    search: SlotSearch,
    found: Found,
    { to, replacement, priority, isPriorityGiven, limit }: TakeOrder,
    { reason, client }: TakeRequest,
  ): Promise<TakeOutcome> {
    const { slot, sequence } = found;
    const { queues } = this.#core;
    const queue = queues.queueOf(slot);
    // The acknowledgements that wait for this message would wait for ever. Their messages are delivered again instead.
    if (search.stateOf(found) === 'in-flight') queue.batch?.waitingAcks.clear();
    if (to === undefined) {
      reportDrop(this.#core, { queue, slot }, 'purged', () => ({ reason, client }));
      this.#parts.effects.remove(queue.groupedQueue, [sequence]);
      queues.remove(queue, slot);
      return { status: 'taken' };
    }
    // An expired message can still be waiting to reach the front.
    const now = this.#core.clock.now();
    const mayHaveExpired = queue.groupedQueue.expiry !== undefined && search.stateOf(found) === 'ready';
    if (mayHaveExpired && this.#parts.limits.expireIfDue(queue, slot, now)) return { status: 'gone' };
    try {
      const reading = this.#parts.mover.move(queue, slot, {
        target: to,
        isExactTarget: true,
        replacement,
        priority,
        isPriorityGiven,
        limit,
        reRoutedFrom: '',
        keepExpiry: false,
        keepLimit: true,
        form: 'take',
        cause: { reason, client },
      });
      if (reading === undefined) return { status: 'taken' };
      await reading;
      if (search.stateOf(found) === undefined) return { status: 'taken' };
      return { status: 'failed', error: 'The message could not be read, or its target was deleted.' };
    } catch (caught) {
      return { status: 'failed', error: BrokerError.from(caught).message };
    }
  }
}
