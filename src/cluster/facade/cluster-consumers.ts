import type { Clock } from '../../base/clock.ts';
import { nextTurn } from '../../base/turn.ts';
import { within } from '../../base/within.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Consumer, ConsumeRequest, SettleRequest } from '../../core/queue-types.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { ChannelRecord } from '../catalog/records.ts';
import type { Coordinator, Member } from '../contract.ts';
import { pause } from '../held-calls.ts';
import { LateConsumer } from '../partitions/late-readers.ts';
import { HAND_OVER_MS_MAX, NotHere } from '../partitions/partition.ts';
import { KeptPlace } from './kept-place.ts';
import type { Holdings } from './holdings.ts';
import type { Call } from './route.ts';

/** Pause before a consumer tries to attach again after the leader of its queue was unavailable. */
const CONSUME_RETRY_MS = 100;

const EMPTY_SETTLEMENT: SettleRequest = { tokens: [], settlement: { kind: 'ack' } };

export interface ClusterConsumersParts {
  readonly catalog: Catalog;
  readonly holdings: Holdings;
  readonly coordinator: Pick<Coordinator, 'leaseTerm'>;
  /** Makes a call on the leader of a queue. */
  readonly at: (queue: ChannelName, call: Call<void>) => Promise<void>;
  readonly isStopping: () => boolean;
  readonly clock: Clock;
}

/** This node's consumers, which follow their queues from one leader to the next. */
export class ClusterConsumers {
  readonly #parts: ClusterConsumersParts;
  readonly #byPartition: Set<LateConsumer>[] = [];
  #lastId = 0;

  constructor(parts: ClusterConsumersParts) {
    this.#parts = parts;
  }

  in(partition: number): readonly LateConsumer[] {
    return [...(this.#byPartition[partition] ?? [])];
  }

  /** Cancels the consumers of these queues whose clients may hold leases without a deadline. */
  cancelIn(partition: number, queues: ReadonlySet<ChannelName>, reason: BrokerError): void {
    const { catalog } = this.#parts;
    for (const consumer of this.in(partition).filter(({ hasReceived }) => hasReceived)) {
      const { channel, dispatchMode: mode, isIntermediary = false } = consumer.request;
      const queue = catalog.baseOf(catalog.resolve(channel)) ?? channel;
      if (queues.has(queue) && mode.kind === 'lease' && mode.leaseMs === 0 && !isIntermediary)
        consumer.fail(reason);
    }
  }

  consume(request: ConsumeRequest, record: ChannelRecord): Consumer {
    const { catalog, at, isStopping, clock, coordinator } = this.#parts;
    const { channel } = request;
    const consumers = (this.#byPartition[record.partition] ??= new Set());
    const kept = new KeptPlace({ id: ++this.#lastId, since: clock.now() }, coordinator);
    let last: BrokerError | undefined;
    let refusal = undefined as BrokerError | undefined;
    const consumer: LateConsumer = new LateConsumer(request, {
      reach: async (begin) => {
        if (last !== undefined && !(last instanceof NotHere)) await pause(clock, CONSUME_RETRY_MS);
        return at(channel, async (partition, leader) => {
          // The queue may have been deleted and created again meanwhile. That is a different queue.
          if (catalog.find('queue', channel)?.incarnation !== record.incarnation)
            throw new BrokerError('not-found', `Queue '${channel}' does not exist`);
          try {
            begin((next) => kept.consume(partition, this.#tracked(next, record, leader)));
          } catch (error) {
            throw (refusal = BrokerError.from(error));
          }
        });
      },
      goesOn: (reason) => {
        last = reason;
        kept.detached(consumer.active);
        return reason.kind === 'unavailable' && !isStopping();
      },
      onEnd: () => consumers.delete(consumer),
    });
    consumers.add(consumer);
    // A local partition has already answered, so its refusal is thrown synchronously, as on a single node.
    if (refusal === undefined || refusal.kind === 'unavailable') return consumer;
    consumer.cancel();
    throw refusal;
  }

  /**
   * See `ConsumeRequest.whenReturned`. An empty settlement follows this tick's requeues to the leader. Its answer follows the consumer's last
   * deliveries, which this node requeues as they arrive.
   */
  whenReturned(queue: ChannelName): Promise<void> {
    const { at, clock } = this.#parts;
    const answered = nextTurn().then(() =>
      at(queue, async (partition) => {
        await partition.settle(EMPTY_SETTLEMENT);
      }),
    );
    return within(clock, HAND_OVER_MS_MAX, answered);
  }

  #tracked(
    request: ConsumeRequest,
    { partition }: ChannelRecord,
    leader: Member | undefined,
  ): ConsumeRequest {
    const { holdings } = this.#parts;
    const isIntermediary = request.isIntermediary === true;
    return {
      ...request,
      ...(isIntermediary && { early: false }),
      whenReturned: () => this.whenReturned(request.channel),
      onDeliveries: (deliveries, bytes) => {
        const [first] = deliveries;
        if (first !== undefined && bytes !== undefined)
          holdings.keepEntry(partition, { queue: first.channel, bytes });
        if (isIntermediary) holdings.noteReissued(deliveries);
        else holdings.received(deliveries, leader !== undefined || bytes !== undefined);
        request.onDeliveries(deliveries);
      },
    };
  }
}
