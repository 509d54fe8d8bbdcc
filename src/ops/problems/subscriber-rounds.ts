import { Slice } from '../../base/slices.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { SubscriberSample } from '../../core/progress-types.ts';
import { holdsWhilePaused } from './causes.ts';
import { WATCHED, WATCHED_CODES } from './codes.ts';
import { logKey, type FactsByCode, type Finding, type Findings, type WatchedCode } from './findings.ts';
import type { SubscriberJudge, SubscriberMoment } from './judges/judge.ts';
import type { QueueRoundParts, SampledPartition } from './queue-rounds.ts';
import { worstOf, type Rounds } from './rounds.ts';

type Parts = Pick<QueueRoundParts, 'partitions'>;
type Judges = readonly (readonly [WatchedCode, SubscriberJudge<FactsByCode[WatchedCode]>])[];

/** Samples and judges the clients that subscribe to the logs that this node leads, such as streams and the Events Store. */
export class SubscriberRounds implements Rounds {
  readonly #parts: Parts;
  readonly #slice = new Slice();
  readonly #judges = new WeakMap<SubscriberSample['identity'], Judges>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  async run(now: number): Promise<Findings> {
    const findings: Finding[] = [];
    for (const partition of this.#parts.partitions())
      for (const name of partition.channelNames('log')) {
        if (this.#slice.isSpent()) await this.#slice.next();
        const subscribers = partition.sampleSubscribers(name);
        if (subscribers.length > 0)
          findings.push(...worstOf(await this.#judge(partition, name, subscribers, now)));
      }
    return { findings, resting: [] };
  }

  async #judge(
    partition: SampledPartition,
    channel: ChannelName,
    subscribers: readonly SubscriberSample[],
    now: number,
  ): Promise<Finding[]> {
    const findings: Finding[] = [];
    const log = partition.logStats(channel);
    if (log === undefined) return findings;
    const source = { kind: 'log', channel: log.settings.partOf ?? channel } as const;
    for (const subscriber of subscribers) {
      if (this.#slice.isSpent()) await this.#slice.next();
      const { identity, nextSequence } = subscriber;
      const moment: SubscriberMoment = {
        now,
        subscriber,
        log,
        lag: Math.max(log.lastSequence + 1 - nextSequence, 0),
        nextRecord: async () => (await partition.readLog({ channel, fromSequence: nextSequence, max: 1 }))[0],
      };
      const judges = this.#judgesOf(identity, log.settings.pausedAt !== undefined);
      for (const [code, judge] of judges) {
        const facts = await judge.judge(moment);
        if (facts !== undefined) findings.push({ code, subject: logKey(source.channel), source, facts });
      }
    }
    return findings;
  }

  /** The time of a pause does not count against a subscriber, so the judges of its progress start again. */
  #judgesOf(identity: SubscriberSample['identity'], isPaused: boolean): Judges {
    const judges = this.#judges.getOrInsertComputed(identity, newJudges);
    if (!isPaused) return judges;
    const kept = judges.filter(([code]) => holdsWhilePaused(code));
    this.#judges.set(identity, [...kept, ...newJudges().filter(([code]) => !holdsWhilePaused(code))]);
    return kept;
  }
}

function newJudges(): Judges {
  return WATCHED_CODES.flatMap((code) => {
    const Judge = WATCHED[code].ofSubscriber;
    return Judge === undefined ? [] : [[code, new Judge()] as const];
  });
}
