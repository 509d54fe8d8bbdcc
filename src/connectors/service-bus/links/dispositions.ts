import type { LeaseToken, Settlement } from '../../../core/queue-types.ts';
import {
  ACCEPTED,
  RELEASED,
  type DeliveryState,
  type Outcome,
} from '../../../transport/amqp10/delivery-state.ts';
import type { OutgoingDelivery } from '../../../transport/amqp10/dialect.ts';
import { NO_FIELDS, of } from '../../../transport/amqp10/types/value.ts';
import { DEAD_LETTER_DESCRIPTION, DEAD_LETTER_REASON } from '../messages/dead-letters.ts';
import type { Peer } from '../session/peer.ts';
import { notAllowed } from '../session/refusals.ts';
import type { Endpoint } from './endpoint.ts';
import {
  commitSettlements,
  COMPLETE,
  countSettled,
  deadLettering,
  lockLost,
  plainSettlementOf,
  prepareSettlement,
  RELEASE,
  underLock,
  type Disposition,
} from './settlement.ts';

export type Locked = OutgoingDelivery<LeaseToken>;

/** A settlement is confirmed with an outcome of its own kind. A rejection without an error confirms dead-lettering. */
const CONFIRMATIONS: Readonly<Record<Disposition['outcome'], Outcome>> = {
  ack: ACCEPTED,
  nack: { kind: 'modified' },
  park: { kind: 'modified', undeliverableHere: true },
  reject: { kind: 'rejected' },
};

function unusableOutcome(): Error {
  return notAllowed("A message can be settled here only as 'accepted', 'modified' or 'rejected'.");
}

function dispositionOf(outcome: Outcome | undefined): Disposition {
  switch (outcome?.kind) {
    case 'accepted':
      return COMPLETE;
    case 'modified':
      return {
        outcome: outcome.undeliverableHere === true ? 'park' : 'nack',
        properties: outcome.annotations ?? NO_FIELDS,
      };
    case 'rejected': {
      const { error } = outcome;
      if (error === undefined || error.condition === 'com.microsoft:dead-letter')
        return deadLettering(error?.info ?? NO_FIELDS);
      // A generic AMQP client gives its reason as the error itself.
      const properties = new Map([[DEAD_LETTER_REASON, of.string(error.condition)]]);
      if (error.description !== undefined)
        properties.set(DEAD_LETTER_DESCRIPTION, of.string(error.description));
      return deadLettering(new Map([...properties, ...(error.info ?? [])]));
    }
    default:
      throw unusableOutcome();
  }
}

/** Carries out the settlements of one peek-lock link. Those of one kind that arrive together share one call to the core. */
export class Dispositions {
  readonly #peer: Peer;
  readonly #endpoint: Endpoint;
  readonly #onRolledBack: (delivery: Locked) => void;
  readonly #batches = new Map<Disposition['outcome'] | 'release', Locked[]>();
  readonly #work = new Set<Promise<void>>();
  /** The deliveries whose settlement is under way. A client may repeat a disposition. */
  readonly #settling = new Set<Locked>();

  /** `onRolledBack` gets the deliveries whose settlement was rolled back. */
  constructor(peer: Peer, endpoint: Endpoint, onRolledBack: (delivery: Locked) => void) {
    this.#onRolledBack = onRolledBack;
    this.#peer = peer;
    this.#endpoint = endpoint;
  }

  get isIdle(): boolean {
    return this.#work.size === 0;
  }

  /** Resolves when the settlements that have arrived are done. */
  async idle(): Promise<void> {
    await Promise.all(this.#work);
  }

  add(delivery: Locked, state: DeliveryState | undefined): void {
    if (state?.kind === 'received' || this.#settling.has(delivery)) return;
    if (state?.kind === 'transactional' && state.outcome === undefined) return;
    if (state === undefined || state.kind === 'released') this.#batch('release', RELEASE, delivery);
    // A copy that the client has sent on another connection may no longer be stored.
    else if (this.#peer.isClosing) this.#refuse([delivery], this.#peer.shared.stopError());
    else if (state.kind === 'transactional') this.#run([delivery], () => this.#enlist(delivery, state));
    else if (state.kind === 'declared') this.#refuse([delivery], unusableOutcome());
    else {
      const disposition = dispositionOf(state);
      const settlement = plainSettlementOf(disposition);
      if (settlement !== undefined) this.#batch(disposition.outcome, settlement, delivery);
      else this.#run([delivery], () => this.#commit(delivery, disposition));
    }
  }

  #batch(kind: Disposition['outcome'] | 'release', settlement: Settlement, delivery: Locked): void {
    const open = this.#batches.get(kind);
    if (open !== undefined) {
      this.#settling.add(delivery);
      open.push(delivery);
      return;
    }
    const deliveries = [delivery];
    this.#batches.set(kind, deliveries);
    this.#run(deliveries, async () => {
      // The rest of this read joins the batch.
      await Promise.resolve();
      this.#batches.delete(kind);
      const tokens = deliveries.map(({ context }) => context);
      const result = await underLock(
        this.#endpoint,
        this.#endpoint.client.broker.settle({ tokens, settlement, durable: kind === 'ack' }),
      );
      if (kind === 'release') {
        for (const one of deliveries) one.settle(RELEASED);
        return;
      }
      countSettled(this.#peer.shared, kind, tokens.length - result.refused.length);
      if (result.refused.length > 0)
        this.#refuse(
          result.refused.flatMap((index) => deliveries[index] ?? []),
          lockLost(this.#endpoint),
        );
      for (const one of deliveries) one.settle(CONFIRMATIONS[kind]);
    });
  }

  async #commit(delivery: Locked, disposition: Disposition): Promise<void> {
    await commitSettlements(this.#peer, this.#endpoint, [delivery.context], disposition);
    countSettled(this.#peer.shared, disposition.outcome);
    delivery.settle(CONFIRMATIONS[disposition.outcome]);
  }

  /** The delivery stays unsettled until the commit, so that the client can settle it again after a rollback. */
  async #enlist(
    delivery: Locked,
    { transactionId, outcome }: DeliveryState & { kind: 'transactional' },
  ): Promise<void> {
    const transaction = this.#peer.transactions.get(transactionId);
    const confirmation = (): DeliveryState => ({
      kind: 'transactional',
      transactionId,
      outcome: CONFIRMATIONS[dispositionOf(outcome).outcome],
    });
    const ended = (isCommitted: boolean): void => {
      this.#settling.delete(delivery);
      if (isCommitted) delivery.settle(confirmation());
      else this.#onRolledBack(delivery);
    };
    await transaction.enlist(this.#endpoint, async () => {
      const settlement = await prepareSettlement(this.#endpoint, delivery.context, dispositionOf(outcome));
      return { settlements: [settlement], ended };
    });
    delivery.update(confirmation());
  }

  #run(deliveries: readonly Locked[], settle: () => Promise<void>): void {
    for (const one of deliveries) this.#settling.add(one);
    const work = settle()
      .catch((caught: unknown) => this.#refuse(deliveries, caught))
      .finally(() => {
        this.#work.delete(work);
        for (const one of deliveries) this.#settling.delete(one);
      });
    this.#work.add(work);
    this.#peer.track(work);
  }

  #refuse(deliveries: readonly Locked[], caught: unknown): void {
    const error = this.#peer.refusalOf(caught, this.#endpoint.address.path);
    this.#peer.shared.counters.refused_settlements_total += deliveries.length;
    for (const one of deliveries) one.settle({ kind: 'rejected', error });
  }
}
