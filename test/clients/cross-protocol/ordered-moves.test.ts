/* Every move inside the broker keeps its order, and repeats nothing, while its target refuses messages now and then. */
import { connect } from 'amqplib';
import { connectAsync } from 'mqtt';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName, type ChannelName } from '../../../src/core/channel-name.ts';
import { BrokerError, NOT_ADMITTED } from '../../../src/core/errors.ts';
import { Admission } from '../../../src/core/queue/enqueue/admission.ts';
import { startServer } from '../../support/broker/server.ts';
import { warningLog } from '../../support/cluster/nats-node.ts';
import { randomFrom } from '../../support/harness/random.ts';
import { seedOr } from '../../support/harness/switches.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';

const SEED = seedOr(1);
const BODIES = Array.from({ length: 300 }, (_, i) => String(i).padStart(100, '0'));
const HOUR_MS = 3_600_000;
const REASON = 'There is no room just now';

interface Move {
  readonly config: ConfigOverrides;
  /** The queue in which the messages wait. */
  readonly source: string;
  /** The queue that gets them, and the pattern of a storage quota that holds them back. Absent: `open` returns a reader. */
  readonly target?: string;
  readonly quota?: string;
  /** Absent: the messages are sent to `source`. */
  open?(server: RunningBroker): Promise<{ send(): Promise<unknown>; read?(): readonly string[] }>;
}

const serviceBus = (declared: object): ConfigOverrides => ({ connectors: { serviceBus: declared } });

async function amqpChannel(server: RunningBroker) {
  const connection = await connect(`amqp://127.0.0.1:${server.address('amqp').port}`);
  connection.on('error', () => undefined);
  return connection.createConfirmChannel();
}

const MOVES: Record<string, Move> = {
  'a route': {
    config: {
      ...serviceBus({ queues: [{ name: 'a' }, { name: 'b' }] }),
      routes: [{ from: 'servicebus.a', to: 'servicebus.b' }],
    },
    source: 'servicebus.a',
    target: 'servicebus.b',
    quota: 'servicebus.b',
  },
  'Service Bus forwarding': {
    config: serviceBus({ queues: [{ name: 'b' }, { name: 'a', forwardTo: 'b' }] }),
    source: 'servicebus.a',
    target: 'servicebus.b',
    quota: 'servicebus.b',
  },
  "a Service Bus topic's own queue": {
    config: serviceBus({
      topics: [{ name: 't', requiresDuplicateDetection: true }],
      subscriptions: [{ topic: 't', name: 's' }],
    }),
    source: 'servicebus.t',
    target: 'servicebus.t/subscriptions/s',
    quota: 'servicebus.t/subscriptions/s',
  },
  'a delayed AMQP exchange': {
    config: { testApi: { enable: true } },
    source: 'amqp.default.exchanges:delays',
    target: 'amqp.default.q',
    async open(server) {
      const channel = await amqpChannel(server);
      await channel.assertExchange('later', 'x-delayed-message', {
        arguments: { 'x-delayed-type': 'fanout' },
      });
      await channel.assertQueue('q');
      return {
        // Only a message that matches no queue yet is routed when it is due.
        async send() {
          for (const body of BODIES)
            channel.publish('later', '', Buffer.from(body), { headers: { 'x-delay': HOUR_MS } });
          await channel.waitForConfirms();
          await channel.bindQueue('q', 'later', '');
          await new AdminApi(server).call('POST', 'test/clock', { advanceMs: HOUR_MS });
        },
      };
    },
  },
  "MQTT's inbox": {
    config: { connectors: { mqtt: { exchange: 'amq.topic' } } },
    source: 'mqtt.~exchange',
    async open(server) {
      const channel = await amqpChannel(server);
      const client = await connectAsync(`mqtt://127.0.0.1:${server.address('mqtt').port}`, {
        reconnectPeriod: 0,
      });
      const received: string[] = [];
      client.on('message', (_, payload) => received.push(String(payload)));
      await client.subscribeAsync('t', { qos: 1 });
      return {
        send() {
          for (const body of BODIES)
            channel.publish('amq.topic', 't', Buffer.from(body), { persistent: true });
          return channel.waitForConfirms();
        },
        read: () => received,
      };
    },
  },
};

async function start(move: Move, more: ConfigOverrides = {}) {
  const log = warningLog();
  const config = { ...move.config, ...more, store: { engine: 'memory' }, shutdown: { graceMs: 0 } } as const;
  const server = await startServer({ alone: true, connectors: ['amqp', 'mqtt', 'service-bus'], log, config });
  onTestFinished(() => server.stop());
  const { broker } = server;
  const client = await move.open?.(server);
  const sendTo = (name: string, bodies: readonly string[]) =>
    broker.send(
      bodies.map((body) => ({ channel: channelName(name), body: Buffer.from(body) })),
      { form: 'send' },
    );
  const received: string[] = [];
  /** Takes a few messages at a time, so that a quota gets room little by little. */
  const readAll = async (count: number): Promise<readonly string[]> => {
    if (client?.read !== undefined)
      await expect.poll(() => client.read?.().length).toBeGreaterThanOrEqual(count);
    else {
      const request = {
        channel: channelName(move.target!),
        max: 7,
        waitMs: 10_000,
        dispatchMode: { kind: 'auto' },
      } as const;
      while (received.length < count)
        received.push(
          ...(await broker.receive(request)).map(({ message }) => Buffer.from(message.body).toString()),
        );
    }
    await expect.poll(() => broker.queueStats(channelName(move.source))?.bytes).toBe(0);
    if (move.target !== undefined) expect(broker.queueStats(channelName(move.target))?.ready).toBe(0);
    return client?.read?.() ?? received;
  };
  return { broker, log, sendTo, readAll, send: () => client?.send() ?? sendTo(move.source, BODIES) };
}

/** Refuses the moves out of a queue while `refuses` says so. */
function obstruct(source: ChannelName, refuses: () => boolean): void {
  const admit = Reflect.get(Admission.prototype, 'admit');
  const spy = vi.spyOn(Admission.prototype, 'admit').mockImplementation(function (this: Admission, ...call) {
    if (call[3] === source && refuses()) throw new BrokerError('unavailable', REASON, NOT_ADMITTED);
    return admit.apply(this, call);
  });
  onTestFinished(() => spy.mockRestore());
}

describe.each(Object.entries(MOVES))(`%s (seed ${SEED})`, (_, move) => {
  it('keeps its order through refusals, and logs their reason once', async () => {
    const { log, send, readAll } = await start(move);
    const random = randomFrom(SEED);
    let refusals = 0;
    let isOpen = false;
    obstruct(channelName(move.source), () => (!isOpen || random.chance(0.2)) && ++refusals > 0);
    await send();
    await expect.poll(() => refusals).toBeGreaterThan(2);
    isOpen = true;
    expect(await readAll(BODIES.length)).toEqual(BODIES);
    expect(log.lines.filter((line) => line.includes(REASON))).toHaveLength(1);
  });

  if (move.quota !== undefined)
    it('keeps its order while a consumer frees a storage quota', async () => {
      const quotas = { storage: [{ name: 'small', channels: [move.quota!], bytes: 2_000 }] };
      const { log, send, sendTo, readAll } = await start(move, { quotas });
      const filler = 'x'.repeat(3_000);
      await sendTo(move.target!, [filler]);
      await send();
      await expect.poll(() => log.lines.join()).toContain('small');
      expect(await readAll(BODIES.length + 1)).toEqual([filler, ...BODIES]);
      expect(log.lines.filter((line) => line.includes('wait'))).toHaveLength(1);
    });
});

it('dead-letters in order what a full target of Service Bus forwarding refuses', async () => {
  const move = MOVES['Service Bus forwarding']!;
  const { broker, send, readAll } = await start(move);
  const settings = { maxLength: 100, overflow: 'reject' } as const;
  await broker.change([{ do: 'update-queue', channel: channelName(move.target!), settings }]);
  await send();
  await expect.poll(() => broker.queueStats(channelName(move.source))?.bytes).toBe(0);
  const dead = await broker.peek(channelName('servicebus.a/$transfer/$deadletterqueue'), BODIES.length);
  expect(dead.map(({ message }) => Buffer.from(message.body).toString())).toEqual(BODIES.slice(100));
  expect(await readAll(100)).toEqual(BODIES.slice(0, 100));
});
