import type { Consumer, ConsumeRequest } from '../../core/queue-types.ts';
import type { Coordinator } from '../contract.ts';
import type { ConsumerPlace, Partition } from '../partitions/partition.ts';
import { UNCERTAIN_RANK } from '../partitions/take-over.ts';

/**
 * Keeps one consumer's place in the order of its queue's consumers, from one leader to the next. The place is certain only
 * if a leader has accepted the consumer in this node's current term. Otherwise that leader may have given the place to a
 * younger consumer, which must keep it.
 */
export class KeptPlace {
  readonly #coordinator: Pick<Coordinator, 'leaseTerm'>;
  #place: ConsumerPlace;
  #acceptedInTerm: number | undefined;

  constructor(place: ConsumerPlace, coordinator: Pick<Coordinator, 'leaseTerm'>) {
    this.#place = place;
    this.#coordinator = coordinator;
  }

  consume(partition: Partition, request: ConsumeRequest): Consumer {
    const place = this.#place;
    const { term } = this.#coordinator.leaseTerm;
    if (this.#acceptedInTerm === term) return partition.consume({ ...request, place });
    const since = place.since + (place.wasActive === true ? UNCERTAIN_RANK : 0);
    const consumer = partition.consume({ ...request, place: { ...place, since } });
    // Send an empty call to learn that the consumer was accepted. A leader answers `consume` only with a refusal, and would
    // send that before this call's answer.
    partition.stats([]).then(
      () => {
        if (this.#place === place) this.#acceptedInTerm = term;
      },
      // The place stays uncertain.
      () => undefined,
    );
    return consumer;
  }

  /** Call when the consumer has lost its leader or its link, or was refused. */
  detached(wasActive: boolean): void {
    this.#place = { ...this.#place, wasActive };
  }
}
