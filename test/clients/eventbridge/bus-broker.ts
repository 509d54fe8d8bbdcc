import { afterAll, beforeEach, expect } from 'vitest';
import { startHostedBroker } from '../../../src/app/testing/hosted-broker.ts';
import { arnOf, clientsAt, startReceiver } from './rig.ts';

export const PATIENT = { timeoutMs: 60_000 };
export const [MINUTE, HOUR] = [60_000, 3_600_000];
export const SHOP = { source: ['shop'] };
export const [JOBS, DEAD] = [
  { Arn: arnOf('sqs', 'jobs') },
  { DeadLetterConfig: { Arn: arnOf('sqs', 'dead') } },
];
export const busTarget = (name: string) => ({ Arn: arnOf('events', `event-bus/${name}`) });

/** Starts the broker of one test file, with declared buses, queues and targets. It is reset before each test. */
export async function useBusBroker() {
  const receiver = await startReceiver();
  const declared = {
    name: 'declared',
    rules: [
      {
        name: 'big',
        pattern: { detail: { total: [{ numeric: ['>', 100] }] } },
        targets: ['jobs', { apiDestination: 'crm', inputPath: '$.detail' }],
      },
    ],
    archives: ['history'],
  };
  const {
    ports,
    env,
    methods: mq,
  } = await startHostedBroker({
    config: {
      namespaces: { enable: true },
      functions: [{ name: 'Work', url: `${receiver.url}/work` }],
      connectors: {
        aws: {
          webhookAllow: '127.0.0.1',
          queues: ['jobs', 'dead', { name: 'line.fifo', attributes: { ContentBasedDeduplication: true } }],
          topics: [
            { name: 'news', subscriptions: [{ queue: 'jobs', attributes: { RawMessageDelivery: true } }] },
          ],
          buses: ['a', 'b', declared],
          apiDestinations: [
            {
              name: 'crm',
              url: `${receiver.url}/crm`,
              auth: { basic: { username: 'me', password: 'hush' } },
            },
          ],
        },
      },
    },
  });
  const clients = clientsAt(ports['aws']!);
  const { take, bodies, close } = clients;
  /** Waits until no bus has a pending delivery. `waitUntilIdle` would also wait for the queues behind the buses. */
  const idle = () =>
    expect
      .poll(
        async () => {
          const { queues } = await api('GET', 'queues?prefix=eventbridge.');
          return (queues as { ready: number; inFlight: number }[]).filter(
            ({ ready, inFlight }) => ready + inFlight !== 0,
          );
        },
        { timeout: PATIENT.timeoutMs, interval: 5 },
      )
      .toEqual([]);
  const parsed = async (queue: string) => (await bodies(queue)).map((body) => JSON.parse(body));
  const story = async (id: string) =>
    (await mq.trace(id)).events.map(({ event, resource, reason }) =>
      [event, resource, reason].join(' ').trim(),
    );

  async function api(method: string, path: string, body?: object) {
    const init = {
      method,
      ...(body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
    };
    const response = await fetch(`${env['POLYMQ_API']}/api/v1/${path}`, init);
    const text = await response.text();
    if (!response.ok) throw new Error(`${response.status} ${text}`);
    return JSON.parse(text || '{}');
  }

  async function deadLetters() {
    return (await take('dead')).map(({ MessageAttributes = {} }) =>
      Object.fromEntries(
        Object.entries(MessageAttributes).map(([name, { StringValue }]) => [name, StringValue]),
      ),
    );
  }

  beforeEach(async () => {
    await mq.reset({});
    Object.assign(receiver, { status: 200, headers: {}, requests: [] });
  });
  afterAll(async () => {
    close();
    await mq.stop();
    receiver.close();
  });

  return { ...clients, ports, env, mq, receiver, idle, parsed, story, api, deadLetters };
}
