import { SEQUENCE_DIGITS } from '../../../bench/client/body.js';
import { snsPublishTemplate, SqsConnection, type SqsReceived } from '../../../bench/client/sqs.js';
import { drain, Patience, sleep, untilDead, type Exercise, type Life } from '../exercise.js';
import { Violation } from '../track.js';

const QUEUES = ['fault-sns-0', 'fault-sns-1', 'fault-sns-2'];
const BATCH = 3;
const PUBLISHERS = 2;
/** The pause between two publishes, each of which gives the check nine deliveries to read. */
const PAUSE_MS = 2;
const VISIBILITY_SECONDS = 10;

/** A topic with three queues. A batch must be in all of them or in none, and in all if it was confirmed. */
export class SnsExercise implements Exercise {
  readonly name = 'sns';
  #topicArn = '';
  #sent = 0;
  #confirmed = 0;
  /** Batches that were not checked yet, by their first number. */
  readonly #open = new Map<number, { confirmed: boolean; readonly copies: Set<string> }>();

  async setUp(life: Life): Promise<void> {
    const connection = await SqsConnection.open(life.port('aws'));
    this.#topicArn = await connection.callSns({ Action: 'CreateTopic', Name: 'fault' }, 'TopicArn');
    for (const queue of QUEUES) {
      await connection.createQueue(queue);
      const Endpoint = `arn:aws:sqs:kubemq:000000000000:${queue}`;
      await connection.callSns(
        { Action: 'Subscribe', TopicArn: this.#topicArn, Protocol: 'sqs', Endpoint },
        'SubscriptionArn',
      );
    }
    connection.close();
  }

  async load(life: Life, isDead: () => boolean): Promise<void> {
    const publishers = Array.from({ length: PUBLISHERS }, async () => {
      const connection = await SqsConnection.open(life.port('aws'));
      const template = snsPublishTemplate(connection.signer(), this.#topicArn, BATCH);
      await untilDead(isDead, async () => {
        const batch = { confirmed: false, copies: new Set<string>() };
        this.#open.set(this.#sent, batch);
        template.prepare(Array.from({ length: BATCH }, () => this.#sent++));
        await connection.sendText(template.request);
        batch.confirmed = true;
        this.#confirmed += BATCH;
        await sleep(PAUSE_MS);
      });
    });
    await Promise.all(publishers);
  }

  killed(): void {
    // Nothing is consumed before the check.
  }

  async verify(life: Life): Promise<void> {
    const connection = await SqsConnection.open(life.port('aws'));
    for (const queue of QUEUES) {
      const until = { channels: [`sqs.${queue}`], patience: new Patience(), complete: () => true };
      await drain(life, until, async () => {
        while (await this.#take(connection, queue));
      });
    }
    connection.close();
    for (const [first, { confirmed, copies }] of this.#open) {
      if (copies.size === BATCH * QUEUES.length || (copies.size === 0 && !confirmed)) continue;
      throw new Violation(`sns: ${copies.size} copies of batch ${first}, confirmed: ${String(confirmed)}`);
    }
    this.#open.clear();
  }

  summary(): string {
    return `${this.#confirmed} confirmed, each in ${QUEUES.length} queues`;
  }

  /** Returns false if the queue had no message. */
  async #take(connection: SqsConnection, QueueUrl: string): Promise<boolean> {
    const wanted = { QueueUrl, MaxNumberOfMessages: 10, VisibilityTimeout: VISIBILITY_SECONDS };
    const { Messages: messages = [] } = await connection.call<{ Messages?: SqsReceived[] }>(
      'ReceiveMessage',
      wanted,
    );
    if (messages.length === 0) return false;
    for (const { Body: body } of messages) {
      const number = Number((JSON.parse(body) as { Message: string }).Message.slice(0, SEQUENCE_DIGITS));
      // A batch that is not open was already checked, and a kill lost its deletion.
      this.#open.get(number - (number % BATCH))?.copies.add(`${QueueUrl} ${number}`);
    }
    const Entries = messages.map(({ ReceiptHandle }, index) => ({ Id: String(index), ReceiptHandle }));
    await connection.call('DeleteMessageBatch', { QueueUrl, Entries });
    return true;
  }
}
