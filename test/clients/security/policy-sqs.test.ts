import { describe, expect, it } from 'vitest';
import { moveTaskHandle } from '../../../src/connectors/aws/sqs/redrive/move-task-handle.ts';
import { SQS_OPERATIONS } from '../../../src/connectors/aws/sqs/operations/index.ts';
import { callSqs, on, queueArn, says, type Fields } from './aws-calls.ts';
import { useRuledServer } from './policy-cases.ts';

const server = useRuledServer();
const sqs = (operation: string, input: Fields): Promise<Fields> =>
  callSqs(server().running, operation, input);

async function make(QueueName: string, Attributes: Fields = {}): Promise<void> {
  await sqs('CreateQueue', { QueueName, Attributes });
}

const redrive = (name: string): string =>
  JSON.stringify({ deadLetterTargetArn: queueArn(name), maxReceiveCount: 2 });
/** A dead-letter queue with messages in it, whose source is another. */
async function deadLetters(name: string): Promise<void> {
  await make(name);
  await make(`${name}-source`, { RedrivePolicy: redrive(name) });
  await make(`${name}-elsewhere`);
  for (let i = 0; i < 5; i++) await sqs('SendMessage', { QueueUrl: name, MessageBody: 'x' });
}

describe('SQS', () => {
  it.each([...SQS_OPERATIONS.keys()].filter((name) => name !== 'ListQueues'))(
    '%s is authorized on the queue it uses, whatever other parameters name',
    async (operation) => {
      const naming = (name: string): Fields => ({
        QueueUrl: name,
        QueueName: name,
        SourceArn: queueArn(name),
        TaskHandle: moveTaskHandle('task', queueArn(name)),
      });
      const used = Object.keys(naming('')).find(
        (name) => name in (SQS_OPERATIONS.get(operation)?.input.fields ?? {}),
      );
      server().allowMatching('sqs.mine');
      const input = { ...naming('mine'), [String(used)]: naming('forbidden')[String(used)] };
      await expect(sqs(operation, input)).rejects.toMatchObject({
        answer: { message: says(`sqs:${operation.toLowerCase()}`, queueArn('forbidden')) },
      });
    },
  );

  it('lists leave out what a client has no right to', async () => {
    server().allowAll();
    await deadLetters('listed');
    await make('listed-secret', { RedrivePolicy: redrive('listed') });
    server().allow([on('sqs.listed', 'Write'), on('sqs.listed-source', 'Read')]);
    const urls = (list: unknown): readonly string[] =>
      (list as readonly string[]).map((url) => url.slice(url.lastIndexOf('/') + 1)).sort();
    expect(urls((await sqs('ListQueues', {}))['QueueUrls'])).toEqual(['listed', 'listed-source']);
    const sources = await sqs('ListDeadLetterSourceQueues', { QueueUrl: 'listed' });
    expect(urls(sources['queueUrls'])).toEqual(['listed-source']);
  });
});
