import { periodOf, type Timer } from '../../../base/clock.ts';
import { nextTurn } from '../../../base/turn.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { KafkaConfig } from '../config.ts';
import { channelOf, TOPIC_KIND } from '../topics/names.ts';
import { topicRulesOf, type TopicRules } from '../topics/topic-config.ts';
import { allTopics, findTopic, type Topic } from '../topics/topics.ts';
import { KEY_MAP_BYTES_MAX } from './key-map.ts';
import { CompactedPartition, compactionAgeOf, type CompactionParts } from './partition.ts';

/** As Kafka's `log.cleaner.backoff.ms`. A topic whose records are compacted younger shortens it. */
const PERIOD_MS_MAX = 15_000;
const PERIOD_MS_MIN = 1_000;
/** After an error that may last, so that the partition is not read again and again. */
const FAILURE_PAUSE_MS = 5 * 60_000;
const PARTITIONS_PER_TURN = 256;

type CompactorContext = Pick<ServerContext, 'placement' | 'clock' | 'log' | 'events'> & {
  readonly ownBroker: Pick<Broker, 'batches' | 'logStats' | 'registry'>;
};

interface Entry {
  readonly partition: CompactedPartition;
  pausedUntil: number;
}

/** Compacts the partitions that this node leads, one at a time. It has no timer while no topic is compacted. */
export class Compactor {
  readonly #config: KafkaConfig;
  readonly #context: CompactorContext;
  readonly #parts: CompactionParts;
  readonly #unwatch: () => void;
  /** By topic id and partition. */
  #entries = new Map<string, Entry>();
  #next: { readonly at: number; readonly timer: Timer } | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(config: KafkaConfig, context: CompactorContext, keyBytesMax = KEY_MAP_BYTES_MAX) {
    const { ownBroker, clock, events } = context;
    this.#config = config;
    this.#context = context;
    this.#parts = { ownBroker, clock, events, keyBytesMax };
    this.#unwatch = ownBroker.registry.watch(TOPIC_KIND, (name) => {
      if (this.#rulesOf(findTopic(ownBroker.registry, name)) !== undefined) this.#schedule(PERIOD_MS_MIN);
    });
    clock.onRewind?.((ms) => {
      this.#entries.clear();
      this.#next &&= { ...this.#next, at: this.#next.at - ms };
    });
    this.#scheduleRound();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#unwatch();
    this.#next?.timer.cancel();
    await this.#running;
  }

  /** Undefined unless the topic is compacted. */
  #rulesOf(topic: Topic | undefined): TopicRules | undefined {
    const rules = topic && topicRulesOf(topic.configs, this.#config);
    return rules?.isCompacted === true ? rules : undefined;
  }

  /** A jump of the test clock stops only where something falls due, and at its end. */
  #scheduleRound(): void {
    const { clock, ownBroker } = this.#context;
    const ages = allTopics(ownBroker.registry)
      .flatMap((topic) => this.#rulesOf(topic) ?? [])
      .map(compactionAgeOf);
    if (ages.length === 0) return;
    const now = clock.now();
    const periodMs = ages.reduce((shortest, ageMs) => Math.min(shortest, ageMs), PERIOD_MS_MAX);
    let delayMs = periodOf(clock, Math.max(periodMs, PERIOD_MS_MIN));
    const delayMsMin = clock.jumpEnd === undefined ? PERIOD_MS_MIN : 1;
    for (const { partition } of this.#entries.values())
      if (partition.dueAt > now) delayMs = Math.min(delayMs, Math.max(partition.dueAt - now, delayMsMin));
    this.#schedule(delayMs);
  }

  #schedule(delayMs: number): void {
    const { clock } = this.#context;
    const at = clock.now() + delayMs;
    if (this.#isStopped || this.#running !== undefined || (this.#next?.at ?? Infinity) <= at) return;
    this.#next?.timer.cancel();
    const timer = clock.after(delayMs, () => {
      this.#next = undefined;
      this.#running = this.#round().finally(() => {
        this.#running = undefined;
        this.#scheduleRound();
      });
      clock.track?.(this.#running);
    });
    this.#next = { at, timer };
  }

  /** Never rejects. */
  async #round(): Promise<void> {
    const { ownBroker, placement } = this.#context;
    const entries = new Map<string, Entry>();
    for (const topic of allTopics(ownBroker.registry)) {
      const rules = this.#rulesOf(topic);
      for (let index = 0; rules !== undefined && index < topic.partitions && !this.#isStopped; index++) {
        const channel = channelOf(topic.name, index);
        if (!placement.owns({ log: channel })) continue;
        const key = `${topic.id}/${index}`;
        const entry = this.#entries.get(key) ?? {
          partition: new CompactedPartition(channel, this.#parts),
          pausedUntil: 0,
        };
        if (entries.size % PARTITIONS_PER_TURN === 0) await nextTurn();
        entries.set(key, entry);
        await this.#compact(entry, topic, rules);
      }
    }
    this.#entries = entries;
  }

  async #compact(entry: Entry, { name, id }: Topic, rules: TopicRules): Promise<void> {
    const { ownBroker, placement, clock, log } = this.#context;
    const { channel } = entry.partition;
    const mayGoOn = (): boolean => {
      const topic = findTopic(ownBroker.registry, name);
      const isSame = topic?.id === id && this.#rulesOf(topic) === rules;
      return isSame && !this.#isStopped && placement.isHere({ log: channel });
    };
    // Age decides which records and tombstones a pass removes.
    if (clock.expirySuspendedAt !== undefined) return;
    if (clock.now() < entry.pausedUntil || !mayGoOn()) return;
    try {
      await entry.partition.compactIfDue(rules, () => {
        if (!mayGoOn()) throw new BrokerError('unavailable', `Compaction of '${channel}' was interrupted`);
      });
    } catch (error) {
      const { kind } = BrokerError.from(error);
      if (!mayGoOn() || kind === 'unavailable' || kind === 'draining') return;
      entry.pausedUntil = clock.now() + FAILURE_PAUSE_MS;
      log.warn('Failed to compact a Kafka partition. It will be tried again', { channel, error });
    }
  }
}
