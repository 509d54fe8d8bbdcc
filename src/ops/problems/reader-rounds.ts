import { Slice } from '../../base/slices.ts';
import type { Connector } from '../../connectors/kit/connector.ts';
import { lagOf } from '../../connectors/kit/resources/partitions.ts';
import type { AssignedPartition, ReaderSample } from '../../connectors/kit/resources/reader-samples.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { LogStats } from '../../core/log-types.ts';
import { joinPartitions } from './causes.ts';
import { WATCHED, WATCHED_CODES } from './codes.ts';
import { readerKey, type FactsByCode, type Finding, type Findings, type WatchedCode } from './findings.ts';
import {
  GAP_MS_MAX,
  type MemberProgress,
  type PartitionJudge,
  type PartitionMoment,
  type TopicJudge,
} from './judges/judge.ts';
import { Rhythm } from './rhythm.ts';
import { worstOf, type Rounds } from './rounds.ts';

export interface ReaderRoundParts {
  readonly connectors: readonly Pick<Connector, 'sampleReaders'>[];
  readonly broker: Pick<Broker, 'refresh' | 'logStats' | 'readLog'>;
}

interface PartitionRecord {
  readonly seenAt: number;
  readonly position: number;
  /** The log's end, and whether the reader was still before the end of the sample before. */
  readonly end: number;
  readonly wasBehind: boolean;
  /** What the last sample that had this partition has shown. */
  findings: readonly Finding[];
  readonly judges: readonly (readonly [WatchedCode, PartitionJudge<FactsByCode[WatchedCode]>])[];
}

interface TopicRecord {
  seenAt: number;
  readonly judges: readonly (readonly [WatchedCode, TopicJudge<FactsByCode[WatchedCode]>])[];
}

interface ReaderRecord {
  readonly rhythm: Rhythm;
  lastCommitAt: number;
  /** When a sample last had a member. */
  hadMembersAt: number;
  readonly partitions: Map<ChannelName, PartitionRecord>;
  readonly topics: Map<ChannelName, TopicRecord>;
}

/** Samples and judges the readers of partitions that this node coordinates. */
export class ReaderRounds implements Rounds {
  readonly #parts: ReaderRoundParts;
  readonly #slice = new Slice();
  #records: ReadonlyMap<string, ReaderRecord> = new Map();

  constructor(parts: ReaderRoundParts) {
    this.#parts = parts;
  }

  async run(now: number): Promise<Findings> {
    const { connectors, broker } = this.#parts;
    const earlier = this.#records;
    // A round that fails forgets everything, because consumers could not work while a partition had no leader.
    this.#records = new Map();
    const readers = (await Promise.all(connectors.map(async (one) => one.sampleReaders?.() ?? []))).flat();
    const logs = new Set(readers.flatMap(({ partitions }) => partitions.map(({ log }) => log)));
    if (logs.size > 0) await broker.refresh([...logs]);
    const records = new Map<string, ReaderRecord>();
    const findings: Finding[] = [];
    const resting: string[] = [];
    for (const reader of readers) {
      if (this.#slice.isSpent()) await this.#slice.next();
      const key = readerKey(reader);
      const { memberCount, lastCommitAt } = reader;
      const record = earlier.get(key) ?? {
        rhythm: new Rhythm(now),
        lastCommitAt,
        hadMembersAt: -Infinity,
        partitions: new Map(),
        topics: new Map(),
      };
      records.set(key, record);
      record.rhythm.note(memberCount > 0 || lastCommitAt !== record.lastCommitAt, now);
      if (memberCount > 0) record.hadMembersAt = now;
      // Members that have just left may be restarting.
      if (record.rhythm.isResting(now) || now - record.hadMembersAt < GAP_MS_MAX) resting.push(key);
      findings.push(...worstOf(await this.#judge(reader, record, now)));
      record.lastCommitAt = lastCommitAt;
    }
    this.#records = records;
    return { findings, resting };
  }

  async #judge(reader: ReaderSample, known: ReaderRecord, now: number): Promise<readonly Finding[]> {
    const { partitions, lastCommitAt } = known;
    const members = await this.#progressOf(reader, known);
    const unblocked = new Map<ChannelName, PartitionMoment[]>();
    for (const partition of reader.partitions) {
      if (this.#slice.isSpent()) await this.#slice.next();
      const log = this.#parts.broker.logStats(partition.log);
      const member = members.get(partition.member.id);
      if (log === undefined || member === undefined) continue;
      const moment = this.#momentOf(partition, log, member, now);
      const earlier = partitions.get(partition.log);
      const position = partition.offset + partition.finished;
      const judges = earlier?.judges ?? newJudges();
      const findings: Finding[] = [];
      const wasBehind = position < (earlier?.end ?? 0);
      partitions.set(partition.log, {
        seenAt: now,
        position,
        end: log.lastSequence,
        wasBehind,
        findings,
        judges,
      });
      const source = { kind: 'log', channel: log.settings.partOf ?? partition.log } as const;
      for (const [code, judge] of judges) {
        const facts = await judge.judge(moment);
        if (facts !== undefined) findings.push({ code, subject: readerKey(reader), source, facts });
      }
      if (!findings.some(({ code }) => code === 'partition-blocked'))
        unblocked.getOrInsert(source.channel, []).push(moment);
    }
    for (const [log, record] of partitions) {
      if (now - record.seenAt > GAP_MS_MAX) partitions.delete(log);
      else if (record.seenAt === now) continue;
      // A member that crashes on a record is away now and then, and its partition stays blocked until something is committed.
      const isUnchanged = reader.lastCommitAt === lastCommitAt;
      record.findings = record.findings.filter(({ code }) => isUnchanged && code === 'partition-blocked');
    }
    const ofPartitions = joinPartitions([...partitions.values()].flatMap(({ findings }) => findings));
    const ofTopics = await judgeTopics(readerKey(reader), known, unblocked, now);
    // Deleted records say more than the lag that has led to them.
    const isLosing = ({ source }: Finding): boolean =>
      ofPartitions.some((one) => one.code === 'messages-dropped' && one.source.channel === source.channel);
    return [...ofPartitions, ...ofTopics.filter((one) => !isLosing(one))];
  }

  /** By member id. */
  async #progressOf(
    reader: ReaderSample,
    { partitions }: ReaderRecord,
  ): Promise<Map<string, MemberProgress>> {
    const members = new Map<string, MemberProgress>();
    for (const { log, member, offset, finished, inHand } of reader.partitions) {
      if (this.#slice.isSpent()) await this.#slice.next();
      const earlier = partitions.get(log);
      const hasMoved = earlier !== undefined && offset + finished > earlier.position;
      const others = members.get(member.id);
      members.set(member.id, {
        hasMoved: hasMoved || others?.hasMoved === true,
        isCatchingUp: (hasMoved && earlier.wasBehind) || others?.isCatchingUp === true,
        inHand: inHand + (others?.inHand ?? 0),
      });
    }
    return members;
  }

  #momentOf(
    partition: AssignedPartition,
    log: LogStats,
    member: MemberProgress,
    now: number,
  ): PartitionMoment {
    const { broker } = this.#parts;
    const { log: channel, offset, finished } = partition;
    const nextRecord: PartitionMoment['nextRecord'] = async () =>
      (await broker.readLog({ channel, fromSequence: offset + 1, max: 1 }))[0];
    return { now, partition, log, member, lag: lagOf(offset, log, finished), nextRecord };
  }
}

async function judgeTopics(
  subject: string,
  { topics }: ReaderRecord,
  momentsByTopic: ReadonlyMap<ChannelName, readonly PartitionMoment[]>,
  now: number,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const [channel, moments] of momentsByTopic) {
    const record = topics.getOrInsertComputed(channel, () => ({ seenAt: now, judges: newTopicJudges() }));
    record.seenAt = now;
    for (const [code, judge] of record.judges) {
      const facts = await judge.judge(moments, now);
      if (facts !== undefined) findings.push({ code, subject, source: { kind: 'log', channel }, facts });
    }
  }
  for (const [channel, { seenAt }] of topics) if (now - seenAt > GAP_MS_MAX) topics.delete(channel);
  return findings;
}

function newTopicJudges(): TopicRecord['judges'] {
  return WATCHED_CODES.flatMap((code) => {
    const Judge = WATCHED[code].ofTopic;
    return Judge === undefined ? [] : [[code, new Judge()] as const];
  });
}

function newJudges(): PartitionRecord['judges'] {
  return WATCHED_CODES.flatMap((code) => {
    const Judge = WATCHED[code].ofPartition;
    return Judge === undefined ? [] : [[code, new Judge()] as const];
  });
}
