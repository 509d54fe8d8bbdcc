import { once } from 'node:events';
import { ServiceBusClient } from '@azure/service-bus';
import rhea, { type Connection, type EventContext, type ReceiverOptions } from 'rhea';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { stateValue } from '../../../src/transport/amqp10/delivery-state.ts';
import { CODES, composite } from '../../../src/transport/amqp10/types/composite.ts';
import { NULL, of } from '../../../src/transport/amqp10/types/value.ts';
import { startServer } from '../../support/broker/server.ts';
import { attachFields } from '../../support/protocol-helpers/amqp10-wire.ts';
import { ownServer } from './namespace.ts';
import { resultOf, text, WirePeer } from './wire-peer.ts';

const USER_AGENT = 'ServiceBusJms-2.0.0/az-sp-sb/5.22.0';
const KEYS = [
  { name: 'root', key: 'secret' },
  { name: 'sender', key: 'secret', rights: ['Send' as const] },
];
const USERS = [{ name: 'alice', password: 'wonder' }];

async function start(given: NonNullable<ConfigOverrides['connectors']> = {}) {
  const serviceBus = {
    queues: [{ name: 'q' }],
    topics: [{ name: 't' }],
    subscriptions: [{ topic: 't', name: 's' }],
    ...given.serviceBus,
  };
  const config = { connectors: { ...given, serviceBus } };
  const running = await startServer({ connectors: ['amqp', 'service-bus'], config, alone: true });
  onTestFinished(() => running.stop(0));
  const connect = (
    login: { username: string; password?: string } = { username: 'root', password: 'secret' },
  ) => {
    const connection = rhea.create_container().connect({
      host: '127.0.0.1',
      port: running.address('amqp').port,
      reconnect: false,
      properties: { 'user-agent': USER_AGENT },
      ...login,
    });
    connection.on('disconnected', () => undefined);
    return connection;
  };
  return { connect, port: running.address('service-bus').port };
}

/** Resolves with the first message's body, or with the condition and description of the refusal. */
function receive(connection: Connection, options: ReceiverOptions | string): Promise<unknown> {
  return new Promise((resolve) => {
    const refused = (error: unknown): void => {
      const { condition, description } = error as { condition: string; description: string };
      resolve(`${condition}: ${description}`);
    };
    connection.on('connection_error', ({ error }: EventContext) => refused(error));
    const receiver = connection.open_receiver(options);
    receiver.on('message', ({ message }: EventContext) => resolve(message?.body));
    receiver.on('receiver_error', () => refused(receiver.error));
  });
}

/** Sends on a link without a target. */
async function send(connection: Connection, to: string, body: string, annotations?: object): Promise<void> {
  const sender = connection.open_sender({ target: {} as never });
  await once(sender, 'sendable');
  sender.send({ to, body, ...(annotations && { message_annotations: annotations }) });
  await once(sender, 'accepted');
}

const durable = (name: string, address = 't'): ReceiverOptions => ({
  name,
  source: { address, durable: 2, expiry_policy: 'never', distribution_mode: 'copy', capabilities: ['topic'] },
});

describe("Azure's JMS client on AMQP's port", () => {
  it('gets Service Bus for bare names, and the capabilities that it looks for', async () => {
    const { connect, port } = await start();
    const connection = connect();
    await send(connection, 'q', 'order');
    expect(connection.offered_capabilities).toEqual(['ANONYMOUS-RELAY', 'SHARED-SUBS', 'DELAYED_DELIVERY']);
    expect(await (await WirePeer.connect(port)).peek('q')).toEqual(['order']);
    expect(await receive(connection, 'q')).toBe('order');
  });

  it.each([
    ['s', 't'],
    ['s|global', 't'],
    ['s|2', 'T'],
    ['any', 't/Subscriptions/s'],
  ])("consumes a subscription through the link '%s' to '%s'", async (name, address) => {
    const connection = (await start()).connect();
    await send(connection, 't', 'event');
    expect(await receive(connection, durable(name, address))).toBe('event');
  });

  it('is told why it cannot create a subscription or a temporary queue', async () => {
    const connection = (await start()).connect();
    expect(await receive(connection, durable('other'))).toMatch(/^amqp:not-found.*t\/Subscriptions\/other/);
    expect(await receive(connection, { source: { address: 't', capabilities: ['topic'] } })).toMatch(
      /^amqp:not-allowed.*durable subscription/,
    );
    expect(await receive(connection, { source: { dynamic: true } as never })).toMatch(
      /^amqp:not-implemented: Temporary/,
    );
  });

  it('schedules a message with a delivery delay', async () => {
    const { connect, port } = await start();
    const dueAt = Date.now() + 3_600_000;
    await send(connect(), 'q', 'later', { 'x-opt-delivery-time': rhea.types.wrap_long(dueAt) });
    const client = new ServiceBusClient(
      `Endpoint=sb://127.0.0.1:${port};SharedAccessKeyName=a;SharedAccessKey=b;UseDevelopmentEmulator=true`,
    );
    onTestFinished(() => client.close());
    expect(await client.createReceiver('q').peekMessages(1)).toMatchObject([{ state: 'scheduled' }]);
  });

  it.each([
    ['keys', { serviceBus: { keys: KEYS } }, { username: 'root', password: 'secret' }],
    ["AMQP's users", { amqp: { users: USERS } }, { username: 'alice', password: 'wonder' }],
  ])('needs a login where the port has %s', async (_, connectors, login) => {
    const { connect } = await start(connectors);
    await send(connect(login), 'q', 'order');
    for (const refused of [{ username: 'anonymous' }, { ...login, password: 'wrong' }])
      expect(await receive(connect(refused), 'q')).toMatch(/^amqp:unauthorized-access/);
    expect(await receive(connect(login), 'q')).toBe('order');
  });

  it("has only its key's rights, and none as a user of AMQP beside keys", async () => {
    const { connect } = await start({ serviceBus: { keys: KEYS }, amqp: { users: USERS } });
    const sender = connect({ username: 'sender', password: 'secret' });
    await send(sender, 't', 'event');
    expect(await receive(sender, durable('s'))).toMatch(/^amqp:unauthorized-access.*Listen/);
    const alice = connect({ username: 'alice', password: 'wonder' });
    expect(await receive(alice, durable('s'))).toMatch(/^amqp:unauthorized-access/);
  });
});

describe('a transaction of a JMS session', () => {
  const connect = (port: number) =>
    WirePeer.connect(port, { properties: { 'user-agent': of.string(USER_AGENT) } });

  it('returns the messages that it has settled when it is rolled back', async () => {
    const peer = await connect((await ownServer({})).port);
    await peer.coordinator({ spansEntities: true });
    await peer.send(await peer.sender(''), text('order', { properties: { to: 'q' } }));
    const handle = 100;
    const failed = stateValue({ kind: 'modified', deliveryFailed: true });
    const source = composite(CODES.source, [
      of.string('q'),
      ...Array.from({ length: 7 }, () => NULL),
      failed,
    ]);
    peer.wire.write('attach', attachFields({ handle, role: 'receiver', address: 'q' }).with(5, source));
    await peer.wire.next('attach');
    const { id } = await peer.receive(handle);
    const transactionId = await peer.declare();
    const state = stateValue({ kind: 'transactional', transactionId, outcome: { kind: 'accepted' } });
    peer.wire.write('disposition', [of.boolean(true), of.uint(id), NULL, of.boolean(true), state]);
    await peer.peek('q');
    await peer.discharge(transactionId, { fail: true });
    expect(await peer.receive(handle)).toMatchObject({ text: 'order', deliveryCount: 1 });
  });

  it('has two minutes from its first operation', async () => {
    const clock = new ManualClock();
    const peer = await connect((await ownServer({ clock })).port);
    await peer.coordinator({ spansEntities: true });
    const sender = await peer.sender('q');
    const idle = await peer.declare();
    const used = await peer.declare();
    await peer.send(sender, text('late'), { transaction: used });
    for (let i = 0; i < 2; i++) {
      clock.advance(60_000);
      // A silent connection would be closed.
      await peer.putToken('q', 'any');
    }
    expect(await peer.discharge(used)).toBe('amqp:transaction:unknown-id');
    expect(resultOf(await peer.send(sender, text('kept'), { transaction: idle }))).toBe(
      'transactional accepted',
    );
    expect(await peer.discharge(idle)).toBe('accepted');
    expect(await peer.peek('q')).toEqual(['kept']);
  });
});
