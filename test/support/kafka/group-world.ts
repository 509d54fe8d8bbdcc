import { ManualClock } from '../../../src/base/clock.ts';
import { SeededIds } from '../../../src/base/ids.ts';
import { silentLog } from '../../../src/base/log.ts';
import { MovableClock } from '../../../src/base/movable-clock.ts';
import { nextTurn } from '../../../src/base/turn.ts';
import type { KafkaConfig } from '../../../src/connectors/kafka/config.ts';
import { GroupCoordinator } from '../../../src/connectors/kafka/groups/coordinator.ts';
import { offsetsOfGroup } from '../../../src/connectors/kafka/groups/offsets.ts';
import { groupOperations, type GroupOperations } from '../../../src/connectors/kafka/groups/operations.ts';
import { TOPIC_KIND } from '../../../src/connectors/kafka/topics/names.ts';
import { findTopic } from '../../../src/connectors/kafka/topics/topics.ts';
import { errorName, KafkaError } from '../../../src/connectors/kafka/wire/errors.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { RegistryStore } from '../../../src/core/registry/registry-store.ts';
import type { Change } from '../../../src/core/registry/types.ts';
import { MessageEvents } from '../../../src/core/ports/observer.ts';

const CONFIG = {
  maxGroups: 100,
  groupInitialRebalanceDelayMs: 0,
  groupMinSessionTimeoutMs: 6_000,
  groupMaxSessionTimeoutMs: 1_800_000,
  groupConsumerSessionTimeoutMs: 45_000,
  offsetsRetentionMs: 7 * 24 * 3_600_000,
};

/** A group coordinator on a manual clock, with a registry whose writes a test can count and fail. */
export class GroupWorld {
  readonly registry = new RegistryStore();
  readonly real = new ManualClock();
  readonly clock = new MovableClock(this.real);
  readonly writes: (readonly Change[])[] = [];
  readonly events = new MessageEvents();
  failsWrites = false;
  coordinator!: GroupCoordinator;
  groups!: GroupOperations;
  readonly #config: KafkaConfig;
  readonly #ids = new SeededIds(1);

  constructor(config: Partial<KafkaConfig> = {}) {
    this.#config = { ...CONFIG, ...config } as KafkaConfig;
    this.#start();
  }

  async restart(): Promise<void> {
    await this.coordinator.stop();
    this.#start();
  }

  /** Creates a topic or changes its partitions. 0 deletes it. */
  setTopic(key: string, partitions: number): void {
    const id = findTopic(this.registry, key)?.id ?? this.#ids.uuid();
    const kind = TOPIC_KIND;
    this.#apply([
      partitions === 0
        ? { do: 'remove', kind, key }
        : { do: 'put', kind, key, value: { id, partitions, configs: {} } },
    ]);
  }

  offset(topic: string, offset: number) {
    return {
      topic,
      topicId: findTopic(this.registry, topic)!.id,
      partition: 0,
      offset,
      leaderEpoch: -1,
      metadata: '',
    };
  }

  /** Commits partition 0 of topic `t` for group `g`, by default from outside the group. */
  commit(
    offset: number,
    member: { groupId?: string; memberId?: string; generation?: number } = {},
  ): Promise<string> {
    const request = {
      groupId: 'g',
      memberId: '',
      instanceId: null,
      generation: -1,
      clientId: 'c',
      version: 8,
      ...member,
    };
    return outcomeOf(this.groups.commitOffsets({ ...request, offsets: [this.offset('t', offset)] }));
  }

  offsets(groupId = 'g'): number[] {
    return offsetsOfGroup(this.registry, groupId).map(({ offset }) => offset);
  }

  /** The kinds of all entries but topics. */
  storedKinds(): string[] {
    return [...this.registry.all()]
      .map(({ kind }) => kind)
      .filter((kind) => kind !== TOPIC_KIND)
      .sort();
  }

  async describe() {
    return (await this.groups.describe({ groupId: 'g' }))!;
  }

  /** Lets real time pass, and the writes that this causes end. */
  async pass(ms: number): Promise<void> {
    this.real.advance(ms);
    await this.coordinator.write(() => {}).catch(() => {});
    await nextTurn();
  }

  /** Moves message time alone, as the test API does. */
  async jump(ms: number): Promise<void> {
    await this.clock.advance(ms, () => this.pass(0).then(() => false));
    await this.pass(0);
  }

  #start(): void {
    const change = async (changes: readonly Change[]): Promise<number[]> => {
      await nextTurn();
      if (this.failsWrites) throw new BrokerError('unavailable', 'The journal has failed');
      this.writes.push(changes);
      this.#apply(changes);
      return [];
    };
    const ownBroker = { registry: this.registry, change };
    this.coordinator = new GroupCoordinator(this.#config, {
      ownBroker,
      clock: this.clock,
      ids: this.#ids,
      log: silentLog,
      events: this.events,
    });
    this.groups = groupOperations(this.coordinator);
    this.coordinator.lead();
  }

  #apply(changes: readonly Change[]): void {
    for (const change of changes) {
      if (change.do !== 'put' && change.do !== 'remove') throw new Error(`Unexpected ${change.do}`);
      const { kind, key } = change;
      if (change.do === 'put')
        this.registry.put({ kind, key, version: 1, value: JSON.parse(JSON.stringify(change.value)) }, 0);
      else this.registry.remove(kind, key);
      this.registry.notify(kind, key, (caught) => {
        throw caught;
      });
    }
  }
}

/** `ok`, the name of Kafka's error, or the kind of the broker's. */
export function outcomeOf(result: Promise<unknown>): Promise<string> {
  return result.then(
    () => 'ok',
    (caught: unknown) => {
      if (caught instanceof BrokerError) return caught.kind;
      if (caught instanceof KafkaError) return errorName(caught.code);
      throw caught;
    },
  );
}
