import type { Clock } from '../../base/clock.ts';

/** A receiver of one connection. */
export interface DeliverySource {
  readonly clock: Clock;
  /** For each delivery that the client has yet to settle: the number of publishes before it. */
  unsettled(): readonly number[];
}

/** All that deliver messages to the client of one ledger. */
export class DeliverySources extends Set<DeliverySource> {
  /** Undefined if there is no source. */
  get clock(): Clock | undefined {
    return this.values().next().value?.clock;
  }

  unsettled(): readonly number[] {
    return [...this].flatMap((source) => source.unsettled());
  }
}
