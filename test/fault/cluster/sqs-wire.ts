import { bodyText, SEQUENCE_DIGITS } from '../../../bench/client/body.js';
import { SqsConnection, type SqsBatchAnswer, type SqsReceived } from '../../../bench/client/sqs.js';
import type { Taken } from './history.js';
import { PORTS } from './machines.js';
import { Seal } from './seals.js';
import { retryable, WrongAnswer, type Consumer, type Sender, type Wire } from './wire.js';

const BATCH_MAX = 10;
const FILLER = bodyText(300).slice(SEQUENCE_DIGITS);

type TakenHere = Taken & { readonly handle: string };

/** SQS: a standard queue, or a FIFO queue with a message group for each sender. */
export function sqsWire(queue: string, visibilitySeconds: number): Wire {
  const isFifo = queue.endsWith('.fifo');
  const queueUrl = `http://cluster/000000000000/${queue}`;
  return {
    name: isFifo ? 'sqs-fifo' : 'sqs',
    order: isFifo ? 'strict' : 'none',
    deduplicatesMs: isFifo ? 300_000 : 0,
    leaseMs: visibilitySeconds * 1000,
    channel: `sqs.${queue}`,
    setUp: async (host) => {
      const connection = await SqsConnection.open(PORTS.aws, host);
      const fifo = isFifo ? { FifoQueue: 'true' } : {};
      await connection.createQueue(queue, { ...fifo, VisibilityTimeout: String(visibilitySeconds) });
      connection.close();
    },
    sender: async (host) => new SqsSender(await SqsConnection.open(PORTS.aws, host), queueUrl, isFifo),
    consumer: async (host) => {
      const seal = await Seal.open(host, `sqs.${queue}`);
      return new SqsConsumer(await SqsConnection.open(PORTS.aws, host), queueUrl, seal);
    },
  };
}

/** SNS: a FIFO topic on the controller, and a subscribed queue in another partition. */
export function snsWire(visibilitySeconds: number): Wire {
  const name = 'copies.fifo';
  const queue = sqsWire(name, visibilitySeconds);
  const arnOf = (service: string): string => `arn:aws:${service}:us-east-1:000000000000:${name}`;
  const only = (key: string): Record<string, string> => ({
    'Attributes.entry.1.key': key,
    'Attributes.entry.1.value': 'true',
  });
  return {
    ...queue,
    name: 'sns-fifo',
    setUp: async (host) => {
      await queue.setUp(host);
      const connection = await SqsConnection.open(PORTS.aws, host);
      await connection.callSns({ Action: 'CreateTopic', Name: name, ...only('FifoTopic') }, 'TopicArn');
      const to = { TopicArn: arnOf('sns'), Protocol: 'sqs', Endpoint: arnOf('sqs') };
      await connection.callSns(
        { Action: 'Subscribe', ...to, ...only('RawMessageDelivery') },
        'SubscriptionArn',
      );
      connection.close();
    },
    sender: async (host) => {
      const connection = await SqsConnection.open(PORTS.aws, host);
      return {
        send: async (sequence, group) => {
          const input = {
            Action: 'Publish',
            TopicArn: arnOf('sns'),
            Message: bodyOf(sequence),
            ...fifoOf(sequence, group),
          };
          await retryable(connection.callSns(input, 'MessageId'));
        },
        close: () => connection.close(),
      };
    },
  };
}

function bodyOf(sequence: number): string {
  return String(sequence).padStart(SEQUENCE_DIGITS, '0') + FILLER;
}

function fifoOf(sequence: number, group: number): Record<string, string> {
  return { MessageGroupId: `g${group}`, MessageDeduplicationId: String(sequence) };
}

class SqsSender implements Sender {
  readonly #connection: SqsConnection;
  readonly #queueUrl: string;
  readonly #isFifo: boolean;

  constructor(connection: SqsConnection, queueUrl: string, isFifo: boolean) {
    this.#connection = connection;
    this.#queueUrl = queueUrl;
    this.#isFifo = isFifo;
  }

  async send(sequence: number, group: number): Promise<void> {
    const fifo = this.#isFifo ? fifoOf(sequence, group) : {};
    const input = { QueueUrl: this.#queueUrl, MessageBody: bodyOf(sequence), ...fifo };
    await retryable(this.#connection.call('SendMessage', input));
  }

  close(): void {
    this.#connection.close();
  }
}

class SqsConsumer implements Consumer {
  readonly #connection: SqsConnection;
  readonly #queueUrl: string;
  readonly #seal: Seal;

  constructor(connection: SqsConnection, queueUrl: string, seal: Seal) {
    this.#connection = connection;
    this.#seal = seal;
    this.#queueUrl = queueUrl;
  }

  async take(): Promise<readonly TakenHere[]> {
    const input = { QueueUrl: this.#queueUrl, MaxNumberOfMessages: BATCH_MAX, WaitTimeSeconds: 1 };
    const answer = this.#connection.call<{ Messages?: SqsReceived[] }>('ReceiveMessage', input);
    const { Messages = [] } = await retryable(answer);
    return Messages.map(({ Body, MessageId, ReceiptHandle }) => ({
      sequence: Number(Body.slice(0, SEQUENCE_DIGITS)),
      id: MessageId,
      handle: ReceiptHandle,
    }));
  }

  untaken(): readonly TakenHere[] {
    return [];
  }

  async ack(taken: readonly TakenHere[]): Promise<readonly number[]> {
    const Entries = taken.map(({ handle }, index) => ({ Id: String(index), ReceiptHandle: handle }));
    const call = this.#connection.call<SqsBatchAnswer<{ Id: string }>>('DeleteMessageBatch', {
      QueueUrl: this.#queueUrl,
      Entries,
    });
    const { Successful = [], Failed = [] } = await retryable(call);
    // Failures that are the sender's fault are not retryable.
    const wrong = (Failed as readonly { SenderFault: boolean }[]).filter(({ SenderFault }) => SenderFault);
    if (wrong.length > 0) throw new WrongAnswer(`a delete was refused: ${JSON.stringify(wrong)}`);
    return Successful.map(({ Id }) => taken[Number(Id)]?.sequence ?? -1);
  }

  seal(): Promise<void> {
    return this.#seal.set();
  }

  close(): void {
    this.#seal.close();
    this.#connection.close();
  }
}
