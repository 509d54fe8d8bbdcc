/* A source and a target, on one node or in peer partitions, for one cell of the tests in this folder. */
import type { OpenBroker } from '../../../../src/core/broker.ts';
import type { CoreLimits } from '../../../../src/core/core-context.ts';
import type { OutgoingMessage } from '../../../../src/core/message.ts';
import type { QueueSettings } from '../../../../src/core/queue-types.ts';
import { StorageQuotas } from '../../../../src/core/storage-quotas/storage-quotas.ts';
import type { StorageQuota } from '../../../../src/core/storage-quotas/tally.ts';
import { named, Partitions } from '../../../support/core/peer-brokers.ts';
import { sharingFormat } from '../../../support/core/windows.ts';

export const LAYOUTS = ['one node', 'one partition', 'another partition'] as const;
export type Layout = (typeof LAYOUTS)[number];

export const SOURCE = named('source');
export const TARGET = named('target');
/** A batch log that fans out to the target. */
export const TOPIC = named('topic');
/** Where the target dead-letters what it refuses. */
export const OVERFLOW = named('overflow');
export const SOURCE_PARTITION = 1;

/** Large enough to count as a flood. Its size tells it from all other messages. */
export const BODY = Buffer.alloc(40_000);
export const QUOTA_BYTES = 1_000_000;

export type Content = Omit<OutgoingMessage, 'channel'>;

export class Scene {
  readonly limits: { -readonly [K in keyof CoreLimits]?: CoreLimits[K] } = {};
  /** The names that `quota` covers. */
  readonly metered = new Set<string>();
  readonly quota: StorageQuota = {
    name: 'team',
    bytesMax: QUOTA_BYTES,
    usedBytes: 0,
    covers: (name) => this.metered.has(name),
  };
  /** What a restart forgets, such as fan-outs and routers. */
  readonly #registrations: ((broker: OpenBroker) => void)[] = [];
  /** Set to make the topic's protocol refuse events. */
  topicError: Error | undefined;
  partitions!: Partitions;
  readonly layout: Layout;
  readonly targetPartition: number;

  constructor(layout: Layout) {
    this.layout = layout;
    this.targetPartition = layout === 'another partition' ? 2 : SOURCE_PARTITION;
  }

  /** The broker that has the source. */
  get broker(): OpenBroker {
    return this.partitions.at(SOURCE_PARTITION);
  }

  async open(target: Partial<QueueSettings>): Promise<void> {
    const parts = { namesOf: (name: string) => [name], baseOf: named, onRefusal: () => undefined };
    const partitions = await Partitions.open({
      limits: this.limits,
      areSeparate: this.layout === 'one node',
      storageQuotas: () => new StorageQuotas([this.quota], parts),
    });
    this.partitions = partitions;
    partitions.opened = (broker, partition) => {
      if (partition === SOURCE_PARTITION) for (const register of this.#registrations) register(broker);
    };
    await partitions.queue(TARGET, this.targetPartition, target);
    await partitions.queue(OVERFLOW, this.targetPartition);
  }

  register(register: (broker: OpenBroker) => void): void {
    this.#registrations.push(register);
    register(this.broker);
  }

  async addTopic(): Promise<void> {
    this.partitions.logs.set(TOPIC, { partition: SOURCE_PARTITION });
    await this.broker.change([{ do: 'create-log', channel: TOPIC, settings: { batchFormat: 'topic' } }]);
    const admit = (): void => {
      if (this.topicError !== undefined) throw this.topicError;
    };
    this.register((broker) => {
      broker.registerTranslator('topic', Object.assign(sharingFormat(), { admit }));
      broker.setFanOut(TOPIC, [{ queue: TARGET }]);
    });
  }

  /** The copies of the message in a queue, in any state. */
  async count(channel: string): Promise<number> {
    const broker = this.holderOf(channel);
    if (broker === undefined) return 0;
    const select = { state: 'any', after: 0 } as const;
    const { messages } = await broker.browse({ channel: named(channel), select, max: 10_000, maxBytes: 1e9 });
    return messages.filter(({ message }) => message.body.length === BODY.length).length;
  }

  holderOf(channel: string): OpenBroker | undefined {
    const brokers = [0, 1, 2].map((partition) => this.partitions.at(partition));
    return brokers.find((broker) => broker.queueStats(named(channel)) !== undefined);
  }

  get drops(): number {
    return [...this.partitions.events.drops.values()].reduce((sum, count) => sum + count);
  }

  async close(): Promise<void> {
    for (const partition of [0, 1, 2]) await this.partitions.at(partition).close();
  }
}
