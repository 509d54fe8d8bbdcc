import { Slice } from '../../base/slices.ts';
import type { OpenBroker } from '../../core/broker-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { isUsersQueue, type MessageEvents } from '../../core/ports/observer.ts';
import type { QueueSample } from '../../core/progress-types.ts';
import { holdsWhilePaused, withForecast, withoutRepeats } from './causes.ts';
import { WATCHED, WATCHED_CODES } from './codes.ts';
import { queueKey, type FactsByCode, type Finding, type Findings, type WatchedCode } from './findings.ts';
import { GAP_MS_MAX, Patience, type QueueJudge, type QueueMoment, type Returns } from './judges/judge.ts';
import { Rhythm } from './rhythm.ts';
import { worstOf, type Rounds } from './rounds.ts';

/** `falling-behind` is judged last, because the other findings may explain a growth. */
const JUDGING_ORDER: readonly WatchedCode[] = [
  ...WATCHED_CODES.filter((code) => code !== 'falling-behind' && WATCHED[code].ofQueue !== undefined),
  'falling-behind',
];
const PAUSED_ORDER = JUDGING_ORDER.filter(holdsWhilePaused);

type Judges = readonly (readonly [WatchedCode, QueueJudge<FactsByCode[WatchedCode]>])[];

export type SampledPartition = Pick<
  OpenBroker,
  'channelNames' | 'sampleQueue' | 'idOf' | 'sampleSubscribers' | 'logStats' | 'readLog'
>;

export interface QueueRoundParts {
  /** The partitions that this node leads. A new leadership has a new object. */
  readonly partitions: () => readonly SampledPartition[];
  readonly events: MessageEvents;
}

interface QueueRecord {
  /** A queue that is created again has a new id. */
  readonly id: number | undefined;
  /** Undefined for a queue that holds no user's work. */
  readonly groupTerm: string | undefined;
  readonly rhythm: Rhythm;
  readonly patience: Patience;
  before: QueueMoment['before'] & Pick<QueueSample, 'lastReceiveAt'>;
  /** At that sample, the returns of each consumer that had any. */
  returnsByHolder: ReadonlyMap<number, number> | undefined;
  /** When a sample last had a client's return. */
  returnedAt: number;
  /** Undefined while there is nothing to judge. */
  judges: Judges | undefined;
}

/** Samples and judges the queues that this node leads. A queue that has never had a message has no record. */
export class QueueRounds implements Rounds {
  readonly #parts: QueueRoundParts;
  readonly #records = new WeakMap<SampledPartition, ReadonlyMap<ChannelName, QueueRecord>>();

  constructor(parts: QueueRoundParts) {
    this.#parts = parts;
  }

  async run(now: number): Promise<Findings> {
    const findings: Finding[] = [];
    const resting: string[] = [];
    const slice = new Slice();
    for (const partition of this.#parts.partitions()) {
      const earlier = this.#records.get(partition);
      const records = new Map<ChannelName, QueueRecord>();
      for (const name of partition.channelNames('queue')) {
        if (slice.isSpent()) await slice.next();
        const queue = partition.sampleQueue(name);
        if (queue === undefined || (isQuiet(queue) && queue.delivered === 0)) continue;
        const id = partition.idOf('queue', name);
        const known = earlier?.get(name);
        const record = known !== undefined && known.id === id ? known : this.#newRecord(id, queue, now);
        // What was dropped or returned before a partition's first round may be long ago, or before a reset.
        if (record !== known && earlier !== undefined)
          record.before = { ...record.before, dropped: undefined, lastRefusal: undefined, returned: 0 };
        records.set(name, record);
        findings.push(...judgeQueue(record, queue, now));
        if (queue.ready > 0 && record.rhythm.isResting(now)) resting.push(queueKey(name));
      }
      this.#records.set(partition, records);
    }
    return { findings, resting };
  }

  #newRecord(id: number | undefined, queue: QueueSample, now: number): QueueRecord {
    const { events } = this.#parts;
    const place = events.holdsState(queue) ? undefined : events.placeNamed(queue.channel);
    const isUsers = place !== undefined && isUsersQueue(place);
    return {
      id,
      groupTerm: isUsers ? place.view.groupTerm : undefined,
      rhythm: new Rhythm(now),
      patience: new Patience(),
      before: countersOf(queue),
      returnsByHolder: undefined,
      returnedAt: -Infinity,
      judges: undefined,
    };
  }
}

function judgeQueue(record: QueueRecord, queue: QueueSample, now: number): readonly Finding[] {
  const { groupTerm, before, patience } = record;
  if (groupTerm === undefined) return [];
  const { channel, inFlight, hasReceivers, delivered, lastReceiveAt } = queue;
  const returns = takeReturns(record, queue);
  record.before = countersOf(queue);
  const wasRead = delivered !== before.delivered || lastReceiveAt !== before.lastReceiveAt;
  record.rhythm.note(hasReceivers || inFlight > 0 || wasRead, now);
  if (returns.count > 0) record.returnedAt = now;
  // One consumer may keep failing in a queue that the others keep empty.
  const isEmpty = isQuiet(queue) && now - record.returnedAt > GAP_MS_MAX;
  const isPaused = queue.settings.pausedAt !== undefined;
  const judges = isEmpty ? (record.judges ?? []) : judgesOf(record.judges ?? [], isPaused);
  record.judges = isEmpty ? undefined : judges;
  let moment: QueueMoment = { now, queue, before, returns, patience, groupTerm, found: [] };
  for (const [code, judge] of judges) {
    const judged = judge.judge(moment);
    if (judged.length === 0) continue;
    const all = [...moment.found];
    for (const facts of judged)
      all.push({ code, subject: queueKey(channel), source: { kind: 'queue', channel }, facts });
    moment = { ...moment, found: withoutRepeats(all) };
  }
  return moment.found.length === 0 ? moment.found : worstOf(withForecast(moment.found, queue, now));
}

const NO_RETURNS: Returns = { count: 0, byConsumer: [] };

/** A consumer without a connection is the broker itself, as for a push or a route. */
function takeReturns(record: QueueRecord, queue: QueueSample): Returns {
  let count = queue.returned - record.before.returned;
  if (count === 0) return NO_RETURNS;
  const totals = new Map<number, number>();
  const byConsumer: Returns['byConsumer'][number][] = [];
  for (const consumer of queue.consumers()) {
    if (consumer.returned === 0) continue;
    totals.set(consumer.holder, consumer.returned);
    const added = consumer.returned - (record.returnsByHolder?.get(consumer.holder) ?? 0);
    if (consumer.connection === undefined) count -= added;
    else if (added > 0) byConsumer.push({ consumer, count: added });
  }
  record.returnsByHolder = totals;
  return { count: Math.max(count, 0), byConsumer: byConsumer.sort((a, b) => b.count - a.count) };
}

/** There is nothing to judge in a queue without messages that has never dropped or refused one. */
function isQuiet({ ready, delayed, inFlight, dropped, lastRefusal }: QueueSample): boolean {
  return ready + delayed + inFlight === 0 && dropped === undefined && lastRefusal === undefined;
}

/** A pause ends the judges of the consumers' progress, so that its time does not count against them afterwards. */
function judgesOf(earlier: Judges, isPaused: boolean): Judges {
  const codes = isPaused ? PAUSED_ORDER : JUDGING_ORDER;
  if (earlier.length === codes.length) return earlier;
  return codes.flatMap((code) => {
    const Judge = WATCHED[code].ofQueue;
    return Judge === undefined
      ? []
      : [earlier.find(([one]) => one === code) ?? ([code, new Judge()] as const)];
  });
}

function countersOf(queue: QueueSample): QueueRecord['before'] {
  const { delivered, acknowledged, returned, deadLettered, dropped, lastRefusal, lastReceiveAt } = queue;
  return { delivered, acknowledged, returned, deadLettered, dropped, lastRefusal, lastReceiveAt };
}
