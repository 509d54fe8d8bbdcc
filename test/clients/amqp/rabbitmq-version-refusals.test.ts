import { connect, type Channel } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { RabbitMqVersion } from '../../../src/connectors/amqp/rabbitmq-versions.ts';
import { urlOf } from '../../support/broker/server.ts';
import { startStrictServer } from '../../support/broker/strict.ts';

const QUORUM = { 'x-queue-type': 'quorum' };
const RETRIES = { 'x-delayed-retry-type': 'all', 'x-delayed-retry-min': 1000 };
const TIMEOUT = { 'x-consumer-timeout': 60_000 };
const ARGUMENT = 'rabbitmq-quorum-argument';

async function start(rabbitmqVersion: RabbitMqVersion | undefined, isStrict: boolean) {
  const users = [
    { name: 'guest', password: 'guest', tags: ['administrator'] },
    { name: 'reader', password: 'secret', tags: [] },
  ];
  const permissions = [
    { user: 'guest', vhost: '/', configure: '.*', write: '.*', read: '.*' },
    { user: 'reader', vhost: '/', configure: '^$', write: '^$', read: '^readable$' },
  ];
  const amqp = { managementEnable: true, managementPort: 0, ...(rabbitmqVersion && { rabbitmqVersion }) };
  const config = { strict: { enable: isStrict }, connectors: { amqp } };
  const server = await startStrictServer(isStrict, { connectors: ['amqp'], config });
  const manage = async (method: string, path: string, body?: object): Promise<string> => {
    const response = await fetch(`${urlOf(server.running, 'amqp-management')}/api/${path}`, {
      method,
      headers: { authorization: `Basic ${btoa('guest:guest')}` },
      ...(body && { body: JSON.stringify(body) }),
    });
    if (!response.ok) throw new Error(await response.text());
    return response.text();
  };
  const open = async (login = 'guest:guest'): Promise<Channel> => {
    const connection = await connect(`amqp://${login}@127.0.0.1:${server.running.address('amqp').port}`);
    onTestFinished(() => connection.close());
    return (await connection.createChannel()).on('error', () => undefined);
  };
  const openAsReader = async (): Promise<Channel> => {
    await manage('POST', 'definitions', { users, permissions });
    return open('reader:secret');
  };
  return { ...server, manage, open, openAsReader };
}

type Server = Awaited<ReturnType<typeof start>>;
type Act = (server: Server, queue: string) => Promise<unknown>;

const declare =
  (...declarations: object[]): Act =>
  async ({ open }, queue) => {
    const channel = await open();
    for (const args of declarations) await channel.assertQueue(queue, { arguments: args });
  };
const consume =
  (queueArguments: object, args: object): Act =>
  async ({ open }, queue) => {
    const channel = await open();
    await channel.assertQueue(queue, { arguments: queueArguments });
    await channel.consume(queue, () => undefined, { arguments: args });
  };
const bind =
  (exchange: string, key: string): Act =>
  async ({ open }, queue) => {
    const channel = await open();
    await channel.assertQueue(queue);
    await channel.bindQueue(queue, exchange, key);
  };
const putPolicy =
  (definition: object): Act =>
  ({ manage }, name) =>
    manage('PUT', `policies/%2F/${name}`, { pattern: `^${name}$`, definition });

/** The point, a part of RabbitMQ's text, and the request. */
const REFUSED_BY_4_3: readonly (readonly [string, string, Act])[] = [
  [ARGUMENT, 'of queue type rabbit_classic_queue', declare(TIMEOUT)],
  [ARGUMENT, 'of queue type rabbit_stream_queue', declare({ 'x-queue-type': 'stream', ...TIMEOUT })],
  [ARGUMENT, "invalid arg 'x-delayed-retry-type'", declare(RETRIES)],
  [
    ARGUMENT,
    "invalid arg 'x-consumer-disconnected-timeout'",
    declare({ 'x-consumer-disconnected-timeout': 1 }),
  ],
  [ARGUMENT, '{value_negative,-1}', declare({ ...QUORUM, 'x-consumer-disconnected-timeout': -1 })],
  [ARGUMENT, "inequivalent arg 'x-consumer-timeout'", declare({ ...QUORUM, ...TIMEOUT }, QUORUM)],
  [ARGUMENT, 'of queue type rabbit_classic_queue', consume({}, TIMEOUT)],
  [ARGUMENT, 'expected integer', consume(QUORUM, { 'x-consumer-timeout': 'long' })],
  ['rabbitmq-queue-version', "unsupported queue version '1'", declare({ 'x-queue-version': 1 })],
  ['rabbitmq-topic-wildcards', "uses 3 '#' wildcards", bind('amq.topic', '#.a.#.b.#')],
  [
    'rabbitmq-topic-wildcards',
    "uses 3 '#' wildcards",
    async ({ open }) => (await open()).bindExchange('amq.fanout', 'amq.topic', '#.#.#'),
  ],
  [
    'rabbitmq-reply-unbinding',
    'cannot bind or unbind',
    async ({ open }) => (await open()).unbindQueue('amq.rabbitmq.reply-to.x', 'amq.direct', 'k'),
  ],
  [
    'rabbitmq-passive-declaration',
    'configure access to queue',
    async (server, queue) => {
      await declare({})(server, queue);
      await (await server.openAsReader()).checkQueue(queue);
    },
  ],
  [
    'rabbitmq-passive-declaration',
    'configure access to exchange',
    async ({ openAsReader }) => (await openAsReader()).checkExchange('amq.direct'),
  ],
];

const DELAYED_RETRIES: readonly Act[] = [
  declare({ ...QUORUM, ...RETRIES }),
  putPolicy({ 'delayed-retry-type': 'all', 'delayed-retry-min': 1000 }),
];

const refusal = (point: string, text: string) => ({
  message: expect.toSatisfy(
    (message: string) => message.includes(text) && message.includes(point),
  ) as unknown,
});

async function expectAccepted(server: Server, acts: readonly Act[]): Promise<void> {
  for (const [i, act] of acts.entries()) await act(server, `accepted-${i}`);
  expect(server.warned).toEqual([]);
}

describe.each([true, false])('with every strict point: %s', (isStrict) => {
  it('finds what RabbitMQ 4.3 refuses', async () => {
    const server = await start('4.3', isStrict);
    for (const [i, [point, text, act]] of REFUSED_BY_4_3.entries()) {
      const work = act(server, `queue-${i}`);
      if (isStrict) await expect(work).rejects.toMatchObject(refusal(point, text));
      else await work;
    }
    // A point warns once for each resource, and two of the requests bind the same exchange.
    const points = REFUSED_BY_4_3.map(([point]) => point);
    points.splice(points.indexOf('rabbitmq-topic-wildcards'), 1);
    expect(server.warned).toEqual(isStrict ? [] : points);
  });

  it('finds the delayed retries that RabbitMQ 4.2 lacks', async () => {
    const server = await start('4.2', isStrict);
    const point = 'rabbitmq-delayed-retries';
    for (const [i, act] of DELAYED_RETRIES.entries()) {
      const work = act(server, `queue-${i}`);
      if (isStrict) await expect(work).rejects.toMatchObject(refusal(point, 'before version 4.3'));
      else await work;
    }
  });
});

it('accepts what RabbitMQ 4.3 accepts', async () => {
  const all = { ...QUORUM, ...TIMEOUT, ...RETRIES, 'x-consumer-disconnected-timeout': 0 };
  await expectAccepted(await start('4.3', true), [
    ...DELAYED_RETRIES,
    declare(all, all),
    declare({ 'x-queue-version': 2 }),
    consume(QUORUM, TIMEOUT),
    bind('amq.topic', '#.a#.#.*'),
    bind('amq.direct', '#.#.#'),
    async (server) => {
      await declare({})(server, 'readable');
      await (await server.openAsReader()).checkQueue('readable');
    },
  ]);
});

it.each([undefined, '4.2'] as const)(
  'accepts in version %s what only RabbitMQ 4.3 refuses',
  async (version) => {
    const acts = REFUSED_BY_4_3.map(([, , act]) => act);
    await expectAccepted(
      await start(version, true),
      version === undefined ? [...DELAYED_RETRIES, ...acts] : acts,
    );
  },
);

it.each([
  [undefined, false],
  ['4.2', false],
  ['4.3', true],
] as const)('in version %s, consumer-disconnected-timeout is a policy key: %s', async (version, isKnown) => {
  const server = await start(version, false);
  const definition = { 'consumer-disconnected-timeout': 30_000, 'max-length': 5 };
  const put = putPolicy(definition)(server, 'set');
  await (isKnown ? put : expect(put).rejects.toThrow('not recognised policy settings'));
  await server.manage('POST', 'definitions', {
    policies: [{ vhost: '/', name: 'imported', pattern: '', definition }],
  });
  const imported = JSON.parse(await server.manage('GET', 'policies/%2F/imported')) as { definition: object };
  expect(imported.definition).toEqual(isKnown ? definition : { 'max-length': 5 });
});

it.each([
  ['4.2', 404],
  ['4.3', 403],
] as const)('in version %s, binding a direct reply-to name fails with %i', async (version, code) => {
  const channel = await (await start(version, false)).open();
  await expect(channel.bindQueue('amq.rabbitmq.reply-to.x', 'amq.direct', 'k')).rejects.toMatchObject({
    code,
  });
});
