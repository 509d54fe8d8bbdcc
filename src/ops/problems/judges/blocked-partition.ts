import type { AssignedPartition } from '../../../connectors/kit/resources/reader-samples.ts';
import type { FactsByCode } from '../findings.ts';
import { lossByRetention } from '../forecasts.ts';
import {
  FAILING_DELIVERIES,
  Patience,
  PATIENCE_MS,
  type PartitionJudge,
  type PartitionMoment,
} from './judge.ts';

type Facts = FactsByCode['partition-blocked'];

/** Some clients commit only at the end of a batch. Each of its records may take this long, up to a total. */
const RECORD_MS = 10_000;
const BATCH_MS_MAX = 3_600_000;

interface Observation {
  readonly since: number;
  readonly position: number;
  /** The log's last sequence at `since`. Only the records up to it have waited the whole time. */
  readonly lastSequence: number;
  /** The member's repeated fetches at `since`. */
  readonly repeats: number;
  hasOtherProgress: boolean;
  /** The first record that has waited, once it has been read. */
  waiting?: Awaited<ReturnType<PartitionMoment['nextRecord']>>;
}

/**
 * Finds a partition in which a member finishes no record although some wait. Clients work through one partition's records before the next,
 * so a member that is busy with a backlog elsewhere is not blocked, unless it keeps fetching the same records here.
 */
export class BlockedPartition implements PartitionJudge<Facts> {
  readonly #patience = new Patience();
  #observation: Observation | undefined;
  #last: AssignedPartition | undefined;

  async judge(moment: PartitionMoment): Promise<Facts | undefined> {
    const { now, partition, lag } = moment;
    const observation = this.#observe(moment);
    if (observation === undefined || isWithinLease(moment)) return undefined;
    const { since } = observation;
    const isRepeating = isFetchedAgain(observation, partition);
    const allowedMs = Math.max(partition.workMsMax, Math.min(moment.member.inHand * RECORD_MS, BATCH_MS_MAX));
    if (
      isRepeating ? now - since < PATIENCE_MS : !this.#patience.isOver(since, now) || now - since < allowedMs
    )
      return undefined;
    const waiting = (observation.waiting ??= await moment.nextRecord());
    // A lag may consist of transaction markers, which nobody has to commit.
    if (waiting === undefined || waiting.sequence > observation.lastSequence) {
      this.#observation = undefined;
      return undefined;
    }
    return {
      topic: partition.topic,
      partition: partition.partition,
      offset: waiting.sequence - 1,
      member: partition.member,
      consumer: partition.member.clientId,
      address: partition.member.host,
      isHeld: partition.lease !== undefined,
      since,
      waiting: lag,
      repeats: isRepeating ? partition.repeats : undefined,
      hasOtherProgress: observation.hasOtherProgress,
      forecast: lossByRetention(moment.log, now - waiting.storedAt),
    };
  }

  #observe(moment: PartitionMoment): Observation | undefined {
    const { now, partition, log, lag, member } = moment;
    const position = partition.offset + partition.finished;
    const last = this.#last;
    const earlier = this.#observation;
    this.#last = partition;
    const hasMoved = earlier !== undefined && earlier.position !== position;
    if (hasMoved && last?.member.id === partition.member.id)
      this.#patience.noteFinished(now - earlier.since, now);
    // A renewal excuses a long job, unless that job keeps the other members from the partition.
    const isWorking = isRenewed(last, partition) && !(isStopped(moment) && partition.finished > 0);
    const isBusyElsewhere =
      member.isCatchingUp && partition.repeats < FAILING_DELIVERIES && partition.lease === undefined;
    if (lag === 0) this.#observation = undefined;
    else if (earlier === undefined || hasMoved || isWorking || isBusyElsewhere) {
      const { repeats } = partition;
      this.#observation = {
        since: now,
        position,
        lastSequence: log.lastSequence,
        repeats,
        hasOtherProgress: false,
      };
    } else earlier.hasOtherProgress ||= member.hasMoved;
    return this.#observation;
  }
}

/** A rebalance or a restart repeats a fetch too, but not this often. */
function isFetchedAgain(observation: Observation, { repeats }: AssignedPartition): boolean {
  return repeats >= FAILING_DELIVERIES && repeats > observation.repeats;
}

function isRenewed(before: AssignedPartition | undefined, { lease }: AssignedPartition): boolean {
  return (
    lease !== undefined &&
    before?.lease?.deliveries === lease.deliveries &&
    before.lease.endsAt !== lease.endsAt
  );
}

/** Whether records wait that no member may get until the earlier ones are finished. */
function isStopped({ partition: { stopsAt = Infinity }, log }: PartitionMoment): boolean {
  return stopsAt < log.lastSequence;
}

function isWithinLease(moment: PartitionMoment): boolean {
  const { lease } = moment.partition;
  return lease !== undefined && lease.deliveries < FAILING_DELIVERIES && !isStopped(moment);
}
