import { setTimeout as sleep } from 'node:timers/promises';
import { connectAsync, type MqttClient } from 'mqtt';
import { SqsConnection, type SqsReceived } from '../client/sqs.ts';
import { leaderOf, statusOf, type ClusterNode } from './nodes.ts';

const INTERVAL_MS = 20;
const QUEUES_TRIED_MAX = 100;

/** Repeats one operation, and keeps the longest time between two successes. */
export class Probe {
  succeededAt = -Infinity;
  #longestMs = 0;
  #isStopped = false;

  constructor(attempt: () => Promise<unknown>) {
    void this.#run(attempt);
  }

  /** The longest pause since the last call, including one that still lasts. */
  takePauseMs(): number {
    const pauseMs = Math.max(this.#longestMs, performance.now() - this.succeededAt);
    this.#longestMs = 0;
    return pauseMs;
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #run(attempt: () => Promise<unknown>): Promise<void> {
    while (!this.#isStopped) {
      try {
        await attempt();
        this.#longestMs = this.takePauseMs();
        this.succeededAt = performance.now();
      } catch {
        // A failure lengthens the pause.
      }
      await sleep(INTERVAL_MS);
    }
  }
}

/** Sends, receives and deletes through `node`, on an SQS queue that it leads. */
export async function probeQueue(node: ClusterNode): Promise<Probe> {
  const open = (): Promise<SqsConnection> => SqsConnection.open(node.ports['aws'] ?? 0);
  let connection = await open();
  const QueueUrl = await queueLedBy(node, connection);
  return new Probe(async () => {
    try {
      await connection.call('SendMessage', { QueueUrl, MessageBody: 'probe' });
      const { Messages } = await connection.call<{ Messages: [SqsReceived] }>('ReceiveMessage', { QueueUrl });
      await connection.call('DeleteMessage', { QueueUrl, ReceiptHandle: Messages[0].ReceiptHandle });
    } catch (error) {
      connection.close();
      connection = await open();
      throw error;
    }
  });
}

async function queueLedBy(node: ClusterNode, connection: SqsConnection): Promise<string> {
  const { node: id } = await statusOf(node);
  for (let tried = 0; tried < QUEUES_TRIED_MAX; tried++) {
    const url = await connection.createQueue(`probe-${tried}`);
    if ((await leaderOf(node, `sqs.probe-${tried}`)) === id) return url;
  }
  throw new Error(`The node ${id} leads none of ${QUEUES_TRIED_MAX} new queues`);
}

/** Publishes a retained message with QoS 1 through `node`, and connects again when the connection closes. */
export function probeMqtt({ ports }: ClusterNode): Probe {
  let client: MqttClient | undefined;
  return new Probe(async () => {
    if (client?.connected !== true) {
      client = await connectAsync(`mqtt://127.0.0.1:${ports['mqtt'] ?? 0}`, { reconnectPeriod: 0 }, false);
      client.on('error', () => undefined);
    }
    const open = client;
    await new Promise<void>((resolve, reject) => {
      const closed = (): void => reject(new Error('The MQTT connection closed'));
      open.once('close', closed).publish('probe', 'probe', { qos: 1, retain: true }, (error) => {
        open.off('close', closed);
        if (error) reject(error);
        else resolve();
      });
    });
  });
}
