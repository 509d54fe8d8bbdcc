import { SqsConnection } from '../../../bench/client/sqs.js';
import { PORTS } from './machines.js';
import { retryable } from './wire.js';

/** More than a run sends, and less than the jump in a queue's sequence numbers after a crash. */
const GAP_MAX = 1_000_000_000n;
const QUEUES_MAX = 200;

/** FIFO queues, by their partition. */
const queues = new Map<number, string>();

async function partitionOf(host: string, channel: string): Promise<{ partition: number; count: number }> {
  const answer = await fetch(`http://${host}:${PORTS.api}/api/v1/cluster?channel=${channel}`, {
    signal: AbortSignal.timeout(1_000),
  });
  if (!answer.ok) throw new Error(`the partition of ${channel} is not told: ${answer.status}`);
  const status = (await answer.json()) as { partitions?: unknown[]; channel: { partition: number } };
  return { partition: status.channel.partition, count: status.partitions?.length ?? 1 };
}

/** Creates a queue in each partition that accepts new channels. */
export async function setUpSeals(host: string): Promise<void> {
  const connection = await SqsConnection.open(PORTS.aws, host);
  queues.clear();
  for (let i = 0; i < QUEUES_MAX; i++) {
    const name = `seals-${i}.fifo`;
    const url = await connection.createQueue(name, { FifoQueue: 'true', MessageRetentionPeriod: '60' });
    const { partition, count } = await partitionOf(host, `sqs.${name}`);
    queues.set(partition, url);
    if (queues.size >= count - 1) break;
  }
  connection.close();
}

let seals = 0;

/**
 * Proves that acknowledgements are durable although they were answered earlier. A partition has one journal, so a
 * confirmed send to it makes everything before it durable too, unless the leader crashed in between. A crash shows as a
 * jump in the sequence numbers of the seal's queue.
 */
export class Seal {
  readonly #connection: SqsConnection;
  readonly #queueUrl: string;
  #last = 0n;

  private constructor(connection: SqsConnection, queueUrl: string) {
    this.#connection = connection;
    this.#queueUrl = queueUrl;
  }

  /** Opens a seal in the channel's partition. */
  static async open(host: string, channel: string): Promise<Seal> {
    const { partition } = await partitionOf(host, channel);
    const seal = new Seal(await SqsConnection.open(PORTS.aws, host), queues.get(partition) ?? '');
    try {
      seal.#last = await seal.#send();
    } catch (error) {
      seal.close();
      throw error;
    }
    return seal;
  }

  /** Rejects if the acknowledgements since the last seal may have been lost. */
  async set(): Promise<void> {
    const before = this.#last;
    this.#last = await this.#send();
    if (this.#last - before > GAP_MAX) throw new Error('the leader crashed between two seals');
  }

  close(): void {
    this.#connection.close();
  }

  async #send(): Promise<bigint> {
    const seal = { MessageBody: 'seal', MessageGroupId: 'g', MessageDeduplicationId: String(++seals) };
    const sent = this.#connection.call<{ SequenceNumber: string }>('SendMessage', {
      QueueUrl: this.#queueUrl,
      ...seal,
    });
    return BigInt((await retryable(sent)).SequenceNumber);
  }
}
