import type { AssignedPartition } from '../../../connectors/kit/resources/reader-samples.ts';
import type { FactsByCode } from '../findings.ts';
import { FAILING_DELIVERIES, Patience, type PartitionJudge, type PartitionMoment } from './judge.ts';

type Facts = FactsByCode['partition-blocked'];

interface Observation {
  readonly since: number;
  readonly position: number;
  /** The log's last sequence at `since`. Only the records up to it have waited the whole time. */
  readonly lastSequence: number;
  /** The offset of the first record that has waited, once it has been read. */
  waitingOffset?: number;
}

/** Finds a partition in which a member finishes no record although some wait. */
export class BlockedPartition implements PartitionJudge<Facts> {
  readonly #patience = new Patience();
  #observation: Observation | undefined;
  #last: AssignedPartition | undefined;

  async judge(moment: PartitionMoment): Promise<Facts | undefined> {
    const { now, partition, lag } = moment;
    const observation = this.#observe(moment);
    if (observation === undefined || isWithinLease(moment)) return undefined;
    const { since } = observation;
    if (!this.#patience.isOver(since, now) || now - since < partition.workMsMax) return undefined;
    if (observation.waitingOffset === undefined) {
      // A lag may consist of transaction markers, which nobody has to commit.
      const sequence = (await moment.nextRecord())?.sequence ?? Infinity;
      if (sequence > observation.lastSequence) {
        this.#observation = undefined;
        return undefined;
      }
      observation.waitingOffset = sequence - 1;
    }
    return {
      topic: partition.topic,
      partition: partition.partition,
      offset: observation.waitingOffset,
      member: partition.member,
      consumer: partition.member.clientId,
      address: partition.member.host,
      isHeld: partition.lease !== undefined,
      since,
      waiting: lag,
    };
  }

  #observe(moment: PartitionMoment): Observation | undefined {
    const { now, partition, log, lag } = moment;
    const position = partition.offset + partition.finished;
    const last = this.#last;
    const earlier = this.#observation;
    this.#last = partition;
    const hasMoved = earlier !== undefined && earlier.position !== position;
    if (hasMoved && last?.member.id === partition.member.id)
      this.#patience.noteFinished(now - earlier.since, now);
    // A renewal excuses a long job, unless that job keeps the other members from the partition.
    const isWorking = isRenewed(last, partition) && !(isStopped(moment) && partition.finished > 0);
    if (lag === 0) this.#observation = undefined;
    else if (earlier === undefined || hasMoved || isWorking)
      this.#observation = { since: now, position, lastSequence: log.lastSequence };
    return this.#observation;
  }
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
