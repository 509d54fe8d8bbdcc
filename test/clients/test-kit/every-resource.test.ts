/* Every kind of resource with every event, fault, operation and wait. Each works for a real client, or is refused and does not happen. */
import { readFileSync } from 'node:fs';
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Waits } from '../../../src/ops/test-api/waits.ts';
import { startHostedBroker } from '../../../src/app/testing/hosted-broker.ts';
import { FAILURE_KINDS } from '../../../src/core/ports/faults.ts';
import { MESSAGE_EVENT_KINDS } from '../../../src/core/ports/observer.ts';
import type { Consumer, Delivery, QueueOptions } from '../../support/uniform-clients/client.ts';
import { scaled } from '../../support/harness/switches.ts';
import {
  acceptedChecks,
  acceptedEvents,
  DELAY_MS,
  FAULT_CASES,
  PAGE,
  TABLE,
  tableRows,
  type FaultCase,
} from './resources/accepted.ts';
import { callApi, openSample, SAMPLES, type OpenSample, type Sample } from './resources/samples.ts';
import { DAY, MINUTE, PATIENT, startEndpoint } from './rig.ts';

const NOW = { timeoutMs: 0 };
const POLL = { timeout: 60_000, interval: 5 };
const DELIVERIES_MAX = 5;
const DEAD_LETTERS = { deadLetterTargetArn: 'arn:aws:sqs:us-east-1:000000000000:dead' };
const FAILING = { deadLetterQueue: 'dead', retry: { maximumRetryAttempts: 1 } };

/** The kinds that have no channel for a check to name, each with the kind at which its messages are checked. */
const CHECKED_AT: Readonly<Record<string, string>> = {
  alias: 'its channel',
  route: 'its source',
  'stray-queue': 'native-queue',
  'amqp-binding': 'amqp-exchange',
  'amqp-shovel': 'its source',
  'eventbridge-destination': 'eventbridge-bus',
  'eventbridge-rule': 'eventbridge-bus',
  'kafka-group': 'kafka-topic',
  'mqtt-retained': 'mqtt-topic',
  'scheduler-schedule': 'scheduler-group',
  'servicebus-rule': 'servicebus-subscription',
  'sns-subscription': 'sns-topic',
};

/** The events that checks accept and that the test does not bring about. They need other settings, clients or failures. */
const UNPROVOKED: Readonly<Record<string, string>> = {
  'AMQP exchange': 'refused',
  'AMQP queue': 'dropped lease-expired refused',
  'AMQP stream': 'dropped dead-lettered moved refused',
  'Commands and queries': 'dropped nacked expired refused',
  'Event archive': 'published delivered moved fault refused',
  'Event bus': 'filtered dropped moved',
  'Events Store channel': 'moved refused',
  'Exactly-once subscription': 'filtered dropped dead-lettered refused',
  'Forwarding Service Bus queue': 'dropped delivered acked nacked lease-expired dead-lettered expired purged',
  'Kafka topic': 'dropped dead-lettered moved',
  'Live events': 'dropped refused',
  'MQTT session': 'filtered dropped lease-expired dead-lettered refused',
  'MQTT shared subscription': 'filtered dropped lease-expired dead-lettered refused',
  'MQTT topic': 'filtered dropped moved refused',
  'Native queue': 'dropped lease-expired refused',
  'Pub/Sub subscription': 'dropped refused',
  'Pub/Sub topic': 'dropped moved refused',
  'SNS FIFO topic': 'dropped moved',
  'SNS topic': 'dropped moved',
  'SQS FIFO queue': 'filtered dropped',
  'SQS queue': 'filtered dropped',
  'Schedule group': 'dropped fault refused',
  'Service Bus dead-letter queue': 'dropped expired fault refused',
  'Service Bus queue': 'dropped',
  'Service Bus subscription': 'dropped refused',
  'Service Bus topic': 'dropped moved',
};

const broker = await startHostedBroker({});
const mq = broker.methods;
const accepted = await acceptedChecks(broker);
afterEach(() => mq.reset({}));
afterAll(() => mq.stop());

/** An evenly spread part of the cases, or all of them at the scale of the extended suite. */
function spread<T>(cases: readonly T[]): readonly T[] {
  const share = Math.min(scaled(cases.length) / cases.length, 1);
  return cases.filter((_, i) => Math.floor((i + 1) * share) > Math.floor(i * share));
}

async function open(sample: Sample, options?: QueueOptions): Promise<OpenSample> {
  const opened = await openSample(broker, sample, options);
  onTestFinished(() => opened.client.cut());
  return opened;
}

async function take(consumer: Consumer): Promise<Delivery[]> {
  for (;;) {
    const deliveries = await consumer.take(1, 2000);
    if (deliveries.length > 0) return deliveries;
  }
}

async function eventsFoundAt(channel: string): Promise<string[]> {
  const answers = MESSAGE_EVENT_KINDS.map((event) =>
    mq.waitForMessage({ channel, event, ...NOW }).then(
      () => [event],
      () => [],
    ),
  );
  return (await Promise.all(answers)).flat();
}

it('has a sample of every kind of resource', async () => {
  const { kinds } = (await callApi(broker, 'resource-kinds')) as { kinds: { kind: string }[] };
  const covered = [...SAMPLES.flatMap(({ kind }) => kind ?? []), ...Object.keys(CHECKED_AT)];
  expect(new Set(kinds.map(({ kind }) => kind))).toEqual(new Set(covered));
});

it('has its table in the manual, which `npm run generate -- checks` writes', () => {
  const lines = TABLE.exec(readFileSync(PAGE, 'utf8'))![0].trim().split('\n').toSpliced(1, 1);
  expect(lines.map((line) => line.split(/ *\| */).slice(1, -1))).toEqual(tableRows(accepted));
});

/** Sends, receives and acknowledges until a call fails. `progress` has the running call, and the bodies so far. */
function useWith(fault: FaultCase | undefined, { send, consume }: OpenSample) {
  const progress = { call: 'send', bodies: '' };
  const run = async (): Promise<void> => {
    await send('a');
    if (fault?.kind === 'reorder') await send('b');
    progress.call = 'receive';
    const consumer = await consume(
      fault?.kind === 'rebalance' ? 'group' : fault?.kind === 'slow' ? 'answered-ack' : undefined,
    );
    if (fault?.kind === 'delay') {
      progress.bodies += (await consumer.take(1, 0)).map(() => 'early').join('');
      await mq.advance({ advanceMs: DELAY_MS });
    }
    for (let left = fault?.kind === 'reorder' || fault?.kind === 'duplicate' ? 2 : 1; left > 0; left--) {
      progress.call = 'receive';
      const deliveries = await take(consumer);
      progress.bodies += deliveries[0]!.body.toString();
      progress.call = 'ack';
      if (fault?.kind !== 'rebalance') await consumer.ack(deliveries);
    }
    progress.call = 'none';
  };
  return { progress, ended: run().catch(() => undefined) };
}

describe('faults', () => {
  const cases = [...accepted].flatMap(([sample, { faults }]) =>
    faults.map(
      (fault) => [sample.title, `${fault.kind} ${fault.operation ?? ''}`.trim(), sample, fault] as const,
    ),
  );

  it.each(spread(cases))('%s: the client gets %s', async (_title, _fault, sample, fault) => {
    const { kind, operation } = fault;
    const opened = await open(sample);
    const { warnings } = await mq.addFault({ ...fault, channel: opened.channel });
    expect(warnings).toBeUndefined();
    const { progress, ended } = useWith(fault, opened);
    await expect.poll(() => mq.listFaults()[0]?.applied, POLL).toBe(1);
    // Without an answer, a client learns of the fault only when its connection closes later.
    const isSeenAtOnce = operation !== 'ack' || sample.protocol.guarantees.ack !== 'unanswered';
    if (kind === 'slow') {
      if (isSeenAtOnce) expect(progress.call).toBe(operation);
      mq.clearFaults();
    }
    await ended;
    const bodies = kind === 'duplicate' ? 'aa' : kind === 'reorder' ? 'ba' : 'a';
    if (!FAILURE_KINDS.some((one) => one === kind)) expect(progress).toEqual({ call: 'none', bodies });
    else if (isSeenAtOnce) expect(progress.call).toBe(operation);
  });

  it.each(spread(SAMPLES))('$title: the refused ones would not apply', async (sample) => {
    const opened = await open(sample);
    // The check under test is switched off. A pattern passes the core's own check, where the channel's name may not.
    const check = vi.spyOn(Waits.prototype, 'checkFault').mockResolvedValue();
    onTestFinished(() => check.mockRestore());
    for (const fault of FAULT_CASES)
      if (!accepted.get(sample)!.faults.includes(fault))
        await mq.addFault({ ...fault, channel: `*${opened.channel}`, ...(fault.delayMs && { delayMs: 1 }) });
    const { progress, ended } = useWith(undefined, opened);
    await ended;
    expect(progress).toEqual({ call: 'none', bodies: 'a' });
    expect(mq.listFaults().filter(({ applied }) => applied > 0)).toEqual([]);
  });
});

describe('waits', () => {
  it.each(spread(SAMPLES.toReversed()))('$title: follow a message and its consumer', async (sample) => {
    const { channel, role, send, consume } = await open(sample);
    await mq.expectNoMessage({ channel, ...NOW });
    if (role !== 'live') await expect(mq.waitForConsumer({ channel, ...NOW })).rejects.toThrow('No consumer');
    await send('order-7');
    await mq.waitForMessage({ channel, text: 'order-7', ...PATIENT });
    await expect(mq.expectNoMessage({ channel, ...NOW })).rejects.toThrow('Expected no message');
    await mq.expectNoMessage({ channel, count: 2, ...NOW });
    // Unread dead letters and logs are no work.
    if ((role === 'queue' || role === 'topic') && sample.kind !== 'servicebus-dead-letter-queue')
      await expect(mq.waitUntilIdle({ channel, ...NOW })).rejects.toThrow(
        /did not become idle(?![^]*channel pattern)/,
      );
    const consumer = await consume('group');
    await consumer.ack(await take(consumer));
    await mq.waitUntilIdle({ channel, ...PATIENT });
    if (sample.kind === 'eventbridge-archive') return;
    const wait = { hasEnded: false };
    const found = mq.waitForConsumer({ channel, ...PATIENT }).finally(() => (wait.hasEnded = true));
    while (!wait.hasEnded) await Promise.all([consumer.take(1, 0), new Promise(setImmediate)]);
    await found;
  });
});

/** Lets messages end in each way that needs no consumer. */
async function loseMessages({ channel, role, send }: OpenSample): Promise<void> {
  await callApi(broker, 'resources/native-queue', { name: 'elsewhere' });
  for (const [action, body] of role === 'queue'
    ? Object.entries({ purge: {}, move: { to: 'elsewhere' } })
    : []) {
    await send(action);
    await mq.waitForMessage({ channel, text: action, ...PATIENT });
    await callApi(broker, `queues/${encodeURIComponent(channel)}/${action}`, body);
  }
  await send('unwanted', { attributes: { colour: 'blue' }, ttlMs: 1000 });
  await send('old', { ttlMs: 1000 });
  await mq.advance({ advanceMs: 8 * DAY });
}

/** Settles messages in each way that the protocol has. */
async function settleMessages({ role, send, consume }: OpenSample, { protocol }: Sample): Promise<void> {
  const { hasLease, deadLetters, isLog } = protocol.guarantees;
  const consumer = await consume();
  const next = async (): Promise<Delivery[]> => {
    for (;;) {
      const deliveries = await take(consumer);
      if (deliveries[0]!.body.toString() === 'new') return deliveries;
      await consumer.ack(deliveries);
    }
  };
  await send('new');
  await consumer.ack(await next());
  if (role !== 'queue' || isLog) return;
  await send('new');
  if (hasLease) await next().then(() => mq.advance({ advanceMs: 6 * MINUTE }));
  await consumer.release(await next());
  if (deadLetters !== 'released') return consumer.reject?.(await next());
  for (let made = hasLease ? 2 : 1; made < DELIVERIES_MAX; made++) await consumer.release(await next());
  await consumer.take(1, 0);
}

describe('events', () => {
  it.each(spread([...SAMPLES.slice(2), ...SAMPLES.slice(0, 2)]))(
    '$title: are those that checks accept',
    async (sample) => {
      const deadLetter = { name: '', maxDeliveries: DELIVERIES_MAX };
      const opened = await open(sample, { leaseMs: MINUTE, filter: { colour: 'red' }, deadLetter });
      const { channel } = opened;
      if (opened.role !== 'live') await loseMessages(opened);
      await settleMessages(opened, sample);
      const { events, faults } = accepted.get(sample)!;
      const fault =
        faults.find(({ operation }) => operation === 'send') ?? faults.find(({ kind }) => kind === 'delay');
      if (fault !== undefined) await mq.addFault({ ...fault, channel });
      for (const body of ['last', 'x'.repeat(2 ** 20 + 1)]) await opened.send(body).catch(() => undefined);
      const provoked = events.filter((event) => !UNPROVOKED[sample.title]?.split(' ').includes(event));
      for (const event of provoked) await mq.waitForMessage({ channel, event, ...PATIENT });
      expect(events).toEqual(expect.arrayContaining(await eventsFoundAt(channel)));
    },
  );

  it.each<[string, (url: string) => readonly (readonly [string, object])[]]>([
    [
      'sns.news',
      (url) => [
        ['sns-topic', { name: 'news' }],
        ['sns-subscription', { topic: 'news', url, attributes: { RedrivePolicy: DEAD_LETTERS } }],
      ],
    ],
    [
      'eventbridge.news',
      (url) => [
        ['eventbridge-bus', { name: 'news' }],
        ['eventbridge-destination', { name: 'hook', url, auth: { apiKey: { name: 'key', value: 'x' } } }],
        [
          'eventbridge-rule',
          {
            bus: 'news',
            name: 'all',
            pattern: { source: [{ prefix: '' }] },
            targets: [{ apiDestination: 'hook', ...FAILING }],
          },
        ],
      ],
    ],
    [
      'scheduler.default',
      () => [
        [
          'scheduler-schedule',
          { name: 'tick', expression: 'rate(1 day)', target: { topic: 'missing', input: 'x', ...FAILING } },
        ],
      ],
    ],
  ])("%s: include those of the broker's own deliveries", async (channel, definitionsOf) => {
    const endpoint = await startEndpoint(500);
    for (const [kind, definition] of [
      ['sqs-queue', { name: 'dead' }] as const,
      ...definitionsOf(endpoint.url),
    ])
      await callApi(broker, `resources/${kind}`, definition);
    const events = await acceptedEvents(broker, channel);
    if (channel === 'sns.news') await expect.poll(() => endpoint.confirmed, POLL).toBe(1);
    if (channel.endsWith('news'))
      await callApi(broker, `queues/${channel}/publish`, {
        body: '{"source":"a","detail-type":"b","detail":{}}',
      });
    await mq.advance({ advanceMs: DAY });
    await mq.waitForMessage({ channel, event: 'dead-lettered', ...PATIENT });
    expect(events).toEqual(expect.arrayContaining(await eventsFoundAt(channel)));
  });
});
