import { SqsConnection, type SqsBatchAnswer, type SqsReceived } from '../client/sqs.js';
import { pool } from './pool.js';
import type { Outcome } from './tracker.js';

export const BATCH = 10;

/** The calls that the soak test makes to the AWS port. */
export class Aws {
  readonly #withConnection;

  constructor(port: number) {
    this.#withConnection = pool(() => SqsConnection.open(port));
  }

  sqs<T>(action: string, input: Readonly<Record<string, unknown>>): Promise<T> {
    return this.#withConnection((connection) => connection.call<T>(action, input));
  }

  sns(input: Readonly<Record<string, string>>, wanted: string): Promise<string> {
    return this.#withConnection((connection) => connection.callSns(input, wanted));
  }

  events<T>(action: string, input: Readonly<Record<string, unknown>>): Promise<T> {
    return this.#withConnection((connection) => connection.callEvents<T>(action, input));
  }

  createQueue(name: string, attributes?: Readonly<Record<string, string>>): Promise<string> {
    return this.#withConnection((connection) => connection.createQueue(name, attributes));
  }

  async arnOf(QueueUrl: string): Promise<string> {
    const input = { QueueUrl, AttributeNames: ['QueueArn'] };
    return (await this.sqs<{ Attributes: { QueueArn: string } }>('GetQueueAttributes', input)).Attributes
      .QueueArn;
  }

  send(url: string, bodies: readonly string[], MessageGroupId?: string): Promise<void> {
    return this.#batch(
      'SendMessageBatch',
      url,
      bodies.map((MessageBody) => ({ MessageBody, MessageGroupId })),
    );
  }

  /** One long poll. Accepted messages are deleted, and the others become visible again at once. */
  async poll(QueueUrl: string, process: (body: string) => Outcome): Promise<void> {
    const input = { QueueUrl, MaxNumberOfMessages: BATCH, WaitTimeSeconds: 20 };
    const { Messages = [] } = await this.sqs<{ Messages?: SqsReceived[] }>('ReceiveMessage', input);
    const [accepted, returned]: [object[], object[]] = [[], []];
    for (const { Body, ReceiptHandle } of Messages) {
      if (process(Body) === 'ack') accepted.push({ ReceiptHandle });
      else returned.push({ ReceiptHandle, VisibilityTimeout: 0 });
    }
    await this.#batch('DeleteMessageBatch', QueueUrl, accepted);
    await this.#batch('ChangeMessageVisibilityBatch', QueueUrl, returned);
  }

  async #batch(action: string, QueueUrl: string, entries: readonly object[]): Promise<void> {
    if (entries.length === 0) return;
    const Entries = entries.map((entry, index) => ({ Id: String(index), ...entry }));
    const { Failed = [] } = await this.sqs<SqsBatchAnswer<unknown>>(action, { QueueUrl, Entries });
    if (Failed.length > 0) throw new Error(`${action} failed for ${JSON.stringify(Failed)}`);
  }
}
