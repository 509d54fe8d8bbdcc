import { BODY_BYTES, readSequence, SEQUENCE_DIGITS } from '../client/body.ts';
import { Ledger } from '../client/ledger.ts';
import { snsPublishTemplate, type SqsConnection } from '../client/sqs.ts';
import { expect, phase, type Load, type RunContext } from './job.ts';
import { BATCH_MAX, first, openAll, signAhead, takeNumbers } from './sqs.ts';
import { drainCopies, sqsQueue, type SqsQueue } from './sqs-drain.ts';

const CONNECTIONS = 16;
const QUEUES = 3;
/** In the notification that a queue gets. */
const MESSAGE_FIELD = '"Message"';
const MESSAGE_ID = '<MessageId>';
const RAW = { 'Attributes.entry.1.key': 'RawMessageDelivery', 'Attributes.entry.1.value': 'true' };

/** PublishBatch of ten to a topic with three queues, on 16 connections; then all three are drained in tens. */
export const snsPublish10: Load = (context) => publishThenDrain(context, false);

/** The same with raw delivery. */
export const snsRaw10: Load = (context) => publishThenDrain(context, true);

async function publishThenDrain({ job, label }: RunContext, raw: boolean) {
  const ledger = new Ledger(false, QUEUES);
  const connections = await openAll(job.port, CONNECTIONS);
  const topicArn = await first(connections).callSns(
    { Action: 'CreateTopic', Name: `bench-${label}` },
    'TopicArn',
  );
  const queues: SqsQueue[] = [];
  for (let copy = 0; copy < QUEUES; copy++)
    queues.push(await subscribed(first(connections), topicArn, copy, { label, raw }));
  const signer = first(connections).signer();
  const senders = connections.map((connection) => ({
    connection,
    template: snsPublishTemplate(signer, topicArn, BATCH_MAX),
    ledger,
  }));
  const signatures = signAhead(senders, job);
  const publish = await phase('publish10', job, async () => {
    const end = performance.now() + job.seconds * 1000;
    const goOn = () => performance.now() < end && ledger.sent < job.messagesMax;
    const runs = senders.map(async ({ connection, template }) => {
      while (goOn()) {
        const numbers = takeNumbers(ledger, BATCH_MAX);
        template.prepare(numbers, signatures);
        const answer = await connection.sendText(template.request);
        expect(answer.split(MESSAGE_ID).length - 1 === BATCH_MAX, 'a publish failed', answer);
        for (const number of numbers) ledger.confirm(number);
      }
    });
    await Promise.all(runs);
    return ledger.confirmed;
  });
  const drain = await drainCopies(job, connections, queues, ledger);
  const drained = ledger.received >= ledger.confirmed * QUEUES;
  for (const { url } of queues) await first(connections).call('DeleteQueue', { QueueUrl: url });
  await first(connections).callSns({ Action: 'DeleteTopic', TopicArn: topicArn }, 'RequestId');
  for (const connection of connections) connection.close();
  return { phases: [publish, drain], counts: ledger.counts(), drained };
}

/** A queue that gets what is published, raw or in the envelope of a notification. */
async function subscribed(
  connection: SqsConnection,
  topicArn: string,
  copy: number,
  { label, raw }: { readonly label: string; readonly raw: boolean },
): Promise<SqsQueue> {
  const queue = await sqsQueue(connection, `bench-${label}-${String(copy)}`);
  const { url } = queue;
  const { Attributes: attributes } = await connection.call<{ Attributes: { QueueArn: string } }>(
    'GetQueueAttributes',
    { QueueUrl: url, AttributeNames: ['QueueArn'] },
  );
  const subscription = await connection.callSns(
    {
      Action: 'Subscribe',
      TopicArn: topicArn,
      Protocol: 'sqs',
      Endpoint: attributes.QueueArn,
      ...(raw && RAW),
    },
    'SubscriptionArn',
  );
  expect(subscription !== '', 'no subscription');
  if (raw) return { ...queue, copy };
  return {
    url,
    copy,
    numberIn: (body) => {
      expect(body.length > BODY_BYTES, 'no envelope', body);
      // Some servers put spaces after the field's colon.
      const at = body.indexOf('"', body.indexOf(MESSAGE_FIELD) + MESSAGE_FIELD.length) + 1;
      return readSequence(Buffer.from(body.slice(at, at + SEQUENCE_DIGITS), 'latin1'), 0);
    },
  };
}
