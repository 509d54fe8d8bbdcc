import { Slice } from '../../base/slices.ts';
import type { Connector } from '../../connectors/kit/connector.ts';
import { lagOf } from '../../connectors/kit/resources/partitions.ts';
import type { AssignedPartition, ReaderSample } from '../../connectors/kit/resources/reader-samples.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { WATCHED, WATCHED_CODES } from './codes.ts';
import { readerKey, type FactsByCode, type Finding, type Findings, type WatchedCode } from './findings.ts';
import { GAP_MS_MAX, type PartitionJudge, type PartitionMoment } from './judges/judge.ts';
import { Rhythm } from './rhythm.ts';
import { worstOf, type Rounds } from './rounds.ts';

export interface ReaderRoundParts {
  readonly connectors: readonly Pick<Connector, 'sampleReaders'>[];
  readonly broker: Pick<Broker, 'refresh' | 'logStats' | 'readLog'>;
}

interface PartitionRecord {
  seenAt: number;
  /** What the last sample that had this partition has shown. */
  findings: readonly Finding[];
  readonly judges: readonly (readonly [WatchedCode, PartitionJudge<FactsByCode[WatchedCode]>])[];
}

interface ReaderRecord {
  readonly rhythm: Rhythm;
  lastCommitAt: number;
  /** When a sample last had a member. */
  hadMembersAt: number;
  readonly partitions: Map<ChannelName, PartitionRecord>;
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

  async #judge(
    reader: ReaderSample,
    { partitions, lastCommitAt }: ReaderRecord,
    now: number,
  ): Promise<Finding[]> {
    for (const partition of reader.partitions) {
      if (this.#slice.isSpent()) await this.#slice.next();
      const moment = this.#momentOf(partition, now);
      if (moment === undefined) continue;
      const record = partitions.get(partition.log) ?? { judges: newJudges() };
      const findings: Finding[] = [];
      partitions.set(partition.log, Object.assign(record, { seenAt: now, findings }));
      const source = { kind: 'log', channel: moment.log.settings.partOf ?? partition.log } as const;
      for (const [code, judge] of record.judges) {
        const facts = await judge.judge(moment);
        if (facts !== undefined) findings.push({ code, subject: readerKey(reader), source, facts });
      }
    }
    for (const [log, record] of partitions) {
      if (now - record.seenAt > GAP_MS_MAX) partitions.delete(log);
      else if (record.seenAt === now) continue;
      // A member that crashes on a record is away now and then, and its partition stays blocked until something is committed.
      const isUnchanged = reader.lastCommitAt === lastCommitAt;
      record.findings = record.findings.filter(({ code }) => isUnchanged && code === 'partition-blocked');
    }
    return [...partitions.values()].flatMap(({ findings }) => findings);
  }

  #momentOf(partition: AssignedPartition, now: number): PartitionMoment | undefined {
    const { broker } = this.#parts;
    const { log: channel, offset, finished } = partition;
    const log = broker.logStats(channel);
    const nextRecord: PartitionMoment['nextRecord'] = async () =>
      (await broker.readLog({ channel, fromSequence: offset + 1, max: 1 }))[0];
    return log && { now, partition, log, lag: lagOf(offset, log, finished), nextRecord };
  }
}

function newJudges(): PartitionRecord['judges'] {
  return WATCHED_CODES.flatMap((code) => {
    const Judge = WATCHED[code].ofPartition;
    return Judge === undefined ? [] : [[code, new Judge()] as const];
  });
}
