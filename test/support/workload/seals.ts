/*
 * A seal proves that acknowledgements in a cluster are durable, although they were answered earlier. A partition has one
 * journal, so a confirmed send to it makes everything before it durable too, unless its leader crashed in between.
 */
import { randomUUID } from 'node:crypto';
import type { Protocol } from '../uniform-clients/client.ts';
import { mqtt } from '../uniform-clients/mqtt.ts';
import { sqsFifo } from '../uniform-clients/sqs.ts';
import type { Deployment } from '../deployments/deployment.ts';
import type { Connection } from './worker.ts';

/** More than a run sends, and less than the jump in a queue's sequence numbers after a crash. */
const GAP_MAX = 1_000_000_000n;
const CONTROLLER = 0;
/** Keeps the session's queue below its limit, at which a send would store nothing. */
const SEAL_TTL_MS = 30_000;

/** Resolves if the acknowledgements since the last seal are durable, and rejects if they may have been lost. */
type Seal = () => Promise<void>;

export class Seals {
  readonly #deployment: Deployment;
  readonly #partitions = new Map<string, number>();
  /** The name of a queue in each partition. */
  readonly #queues = new Map([[CONTROLLER, 'seals']]);

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  /** Creates queues until each channel shares its partition with one. */
  async create(
    channels: readonly string[],
    createQueue: (protocol: Protocol, name: string) => Promise<void>,
  ): Promise<void> {
    await createQueue(mqtt, 'seals');
    for (const channel of channels)
      this.#partitions.set(channel, await this.#deployment.partitionOf(channel));
    let count = 0;
    await this.#deployment.until('a seal in every partition', async () => {
      const name = `seals-${count++}`;
      await createQueue(sqsFifo, name);
      const partition = await this.#deployment.partitionOf(sqsFifo.channelOf(name));
      if (partition !== CONTROLLER) this.#queues.set(partition, name);
      return [...this.#partitions.values()].every((one) => this.#queues.has(one));
    });
  }

  /** When the channel last had a disturbance, which a seal need not show. */
  disturbedAt(channel: string): number {
    return this.#deployment.disturbances.lastAt(this.#partitions.get(channel) ?? CONTROLLER);
  }

  /** Open it before the consumer. */
  async open(channel: string, connection: Connection): Promise<Seal> {
    const partition = this.#partitions.get(channel)!;
    const open = partition === CONTROLLER ? openOnController : openOnPartition;
    const seal = await open(this.#queues.get(partition)!, connection).catch(broken);
    return () => seal().catch(broken);
  }
}

/** An MQTT connection ends with the controller's leader. */
async function openOnController(queue: string, { node, signal }: Connection): Promise<Seal> {
  const client = await mqtt.connect(node, signal);
  return () => client.send(queue, [{ body: 'seal', ttlMs: SEAL_TTL_MS }]);
}

/** A crash shows as a jump in the sequence numbers of a FIFO queue. */
async function openOnPartition(queue: string, { node, signal }: Connection): Promise<Seal> {
  const { sqs, urlOf } = await sqsFifo.connect(node, signal);
  const send = async (): Promise<bigint> => {
    const { SequenceNumber } = await sqs.sendMessage(
      {
        QueueUrl: urlOf(queue),
        MessageBody: 'seal',
        MessageGroupId: 'g',
        MessageDeduplicationId: randomUUID(),
      },
      { abortSignal: signal },
    );
    return BigInt(SequenceNumber!);
  };
  let last = await send();
  return async () => {
    const before = last;
    last = await send();
    if (last - before > GAP_MAX) throw new Error('The leader crashed between two seals');
  };
}

/** The consumer's protocol cannot judge the error of another one, so it gets that of a broken connection. */
function broken(error: unknown): never {
  throw new Error(`The seal's connection ended: ${String(error)}`);
}
