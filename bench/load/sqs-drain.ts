import { BODY_BYTES, SEQUENCE_DIGITS } from '../client/body.ts';
import type { Ledger } from '../client/ledger.ts';
import { md5, type SqsBatchAnswer, type SqsConnection, type SqsReceived } from '../client/sqs.ts';
import { expect, phase, type LoadJob, type Phase } from './job.ts';

const RECEIVE_MAX = 10;

export interface SqsQueue {
  readonly url: string;
  /** The number of the message's copy that this queue gets. */
  readonly copy: number;
  /** Where in a body the number of the message stands. */
  readonly numberIn: (body: string) => number;
}

/** A queue that gets what was sent, as it was sent. */
export async function sqsQueue(connection: SqsConnection, name: string): Promise<SqsQueue> {
  return {
    url: await connection.createQueue(name),
    copy: 0,
    numberIn: (body) => {
      expect(body.length === BODY_BYTES, 'a body of another length', body);
      return Number(body.slice(0, SEQUENCE_DIGITS));
    },
  };
}

interface Round {
  readonly connection: SqsConnection;
  readonly queue: SqsQueue;
  readonly ledger: Ledger;
  readonly waitSeconds: number;
}

/** Receives up to ten messages and deletes them in one call each; gives how many there were. */
export async function receiveAndDelete({ connection, queue, ledger, waitSeconds }: Round): Promise<number> {
  const wanted = { QueueUrl: queue.url, MaxNumberOfMessages: RECEIVE_MAX, WaitTimeSeconds: waitSeconds };
  const receive = connection.request('ReceiveMessage', JSON.stringify(wanted));
  const { Messages: messages = [] } = await connection.send<{ Messages?: SqsReceived[] }>(receive);
  if (messages.length === 0) return 0;
  const firstMessage = messages[0];
  expect(firstMessage?.MD5OfBody === md5(firstMessage?.Body ?? ''), 'a message with a wrong MD5');
  for (const { Body: body } of messages) ledger.receive(queue.numberIn(body), queue.copy);
  const entries = messages.map((message, index) => ({
    Id: String(index),
    ReceiptHandle: message.ReceiptHandle,
  }));
  const answer = await connection.call<SqsBatchAnswer<unknown>>('DeleteMessageBatch', {
    QueueUrl: queue.url,
    Entries: entries,
  });
  const deleted = answer.Successful?.length ?? 0;
  expect(deleted === entries.length && (answer.Failed?.length ?? 0) === 0, 'a delete failed', answer);
  return messages.length;
}

/** Drains a known number of messages over several connections, without requesting more than are left. */
export class Drain {
  #left: number;
  readonly #goOn: () => boolean;

  constructor(messages: number, goOn: () => boolean) {
    this.#left = messages;
    this.#goOn = goOn;
  }

  async run(connection: SqsConnection, queue: SqsQueue, ledger: Ledger): Promise<void> {
    while (this.#left > 0 && this.#goOn()) {
      const asked = Math.min(this.#left, RECEIVE_MAX);
      this.#left -= asked;
      // Two statements, because `+=` would read the count before the `await`.
      const got = await receiveAndDelete({ connection, queue, ledger, waitSeconds: 0 });
      this.#left += asked - got;
    }
  }
}

/** Drains queues that each have a copy of every confirmed message. */
export function drainCopies(
  job: LoadJob,
  connections: readonly SqsConnection[],
  queues: readonly SqsQueue[],
  ledger: Ledger,
): Promise<Phase> {
  return phase('recv10+del10', job, async () => {
    const end = performance.now() + job.drainSecondsMax * 1000;
    const drains = queues.map(() => new Drain(ledger.confirmed, () => performance.now() < end));
    const runs = connections.map(async (connection, index) => {
      // Each connection starts with a different queue, and then helps with the others.
      for (let i = 0; i < queues.length; i++) {
        const at = (index + i) % queues.length;
        const queue = queues[at];
        if (queue !== undefined) await drains[at]?.run(connection, queue, ledger);
      }
    });
    await Promise.all(runs);
    return ledger.received;
  });
}
