import { bodyText, SEQUENCE_DIGITS } from '../client/body.ts';
import { Ledger } from '../client/ledger.ts';
import { SendTemplate, type SqsConnection } from '../client/sqs.ts';
import { expect, phase, type Load } from './job.ts';
import { BATCH_MAX, first, openAll, signAhead, takeNumbers } from './sqs.ts';
import { drainCopies, type SqsQueue } from './sqs-drain.ts';

const CONNECTIONS = 16;
const RULES = 1_000;
/** As many as the SNS load has. */
const QUEUES = 3;
const TEXT_FIELD = '"text":"';

/** PutEvents of ten on 16 connections, to a bus with 1,000 rules of which three match; then their three queues are drained in tens. */
export const eventBridgePut10: Load = async ({ job, label }) => {
  const ledger = new Ledger(false, QUEUES);
  const connections = await openAll(job.port, CONNECTIONS);
  const admin = first(connections);
  const bus = `bench-${label}`;
  await admin.callEvents('CreateEventBus', { Name: bus });
  const queues: SqsQueue[] = [];
  // Every connection takes part, because the server closes one that stays silent for long after it is opened.
  const creations = connections.map(async (connection, index) => {
    for (let i = index; i < RULES; i += CONNECTIONS) {
      const EventPattern = JSON.stringify(patternOf(i));
      await connection.callEvents('PutRule', { EventBusName: bus, Name: `r${i}`, EventPattern });
    }
  });
  await Promise.all(creations);
  for (let i = 0; i < QUEUES; i++) queues.push(await targetQueue(admin, bus, i));
  const text = bodyText();
  const Detail = JSON.stringify({ text, total: 150, customer: 'c-none' });
  const entry = { EventBusName: bus, Source: 'shop', DetailType: 'order', Detail };
  const content = JSON.stringify({ Entries: Array.from({ length: BATCH_MAX }, () => entry) });
  const signer = admin.eventsSigner('PutEvents');
  const senders = connections.map((connection) => ({
    connection,
    template: new SendTemplate(signer, content, text),
    ledger,
  }));
  const signatures = signAhead(senders, job);
  const put = await phase('put10', job, async () => {
    const end = performance.now() + job.seconds * 1000;
    const runs = senders.map(async ({ connection, template }) => {
      while (performance.now() < end && ledger.sent < job.messagesMax) {
        const numbers = takeNumbers(ledger, BATCH_MAX);
        template.prepare(numbers, signatures);
        const answer = await connection.send<{ FailedEntryCount: number }>(template.request);
        expect(answer.FailedEntryCount === 0, 'an event was refused', answer);
        for (const number of numbers) ledger.confirm(number);
      }
    });
    await Promise.all(runs);
    return ledger.confirmed;
  });
  const drain = await drainCopies(job, connections, queues, ledger);
  const drained = ledger.received >= ledger.confirmed * QUEUES;
  for (const { url } of queues) await admin.call('DeleteQueue', { QueueUrl: url });
  await admin.callEvents('DeleteEventBus', { Name: bus });
  for (const connection of connections) connection.close();
  return { phases: [put, drain], counts: ledger.counts(), drained };
};

/** The first rules match. The others miss by their source, their type, a value or a prefix, and one in twenty only by a number. */
function patternOf(rule: number): object {
  const order = { source: ['shop'], 'detail-type': ['order'] };
  if (rule < QUEUES) return { ...order, detail: { total: [{ numeric: ['>', rule] }] } };
  if (rule % 20 === 0) return { ...order, detail: { total: [{ numeric: ['>', 1_000 + rule] }] } };
  if (rule % 4 === 0) return { ...order, source: [`service-${rule}`] };
  if (rule % 4 === 1) return { ...order, 'detail-type': [`type-${rule}`] };
  return { ...order, detail: { customer: [rule % 4 === 2 ? `c-${rule}` : { prefix: `c-${rule}-` }] } };
}

async function targetQueue(connection: SqsConnection, bus: string, copy: number): Promise<SqsQueue> {
  const url = await connection.createQueue(`${bus}-${copy}`);
  const { Attributes: attributes } = await connection.call<{ Attributes: { QueueArn: string } }>(
    'GetQueueAttributes',
    { QueueUrl: url, AttributeNames: ['QueueArn'] },
  );
  const Targets = [{ Id: 'queue', Arn: attributes.QueueArn }];
  await connection.callEvents('PutTargets', { EventBusName: bus, Rule: `r${copy}`, Targets });
  return {
    url,
    copy,
    numberIn: (body) => {
      const at = body.indexOf(TEXT_FIELD) + TEXT_FIELD.length;
      return Number(body.slice(at, at + SEQUENCE_DIGITS));
    },
  };
}
