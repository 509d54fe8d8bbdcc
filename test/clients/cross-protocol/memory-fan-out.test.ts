import { connect } from 'amqplib';
import { connectAsync } from 'mqtt';
import { expect, it, onTestFinished } from 'vitest';
import { callHttp } from '../../../bench/client/call-http.ts';
import { inParallel } from '../../../bench/isolation/clients.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';

const MIB = 2 ** 20;
const LIMIT_BYTES = 16 * MIB;
/** Together they hold more than the memory that is left, and none holds enough to be refused alone. */
const SUBSCRIBERS = 60;
const PUBLISHES_MAX = 250;

/** Subscribes absent clients to a topic. The result publishes to it, and resolves with whether that was taken. */
type FanOut = (server: RunningBroker) => Promise<() => Promise<boolean>>;

const succeeds = (call: Promise<unknown>) => call.then(Boolean, () => false);

const FAN_OUTS: Record<string, FanOut> = {
  async mqtt(server) {
    const url = `mqtt://127.0.0.1:${server.address('mqtt').port}`;
    const options = { protocolVersion: 5, reconnectPeriod: 0 } as const;
    await inParallel(SUBSCRIBERS, 10, async (index) => {
      const properties = { sessionExpiryInterval: 3600 };
      const client = await connectAsync(url, { ...options, clientId: `c${index}`, clean: false, properties });
      await client.subscribeAsync('wide', { qos: 1 });
      await client.endAsync();
    });
    const publisher = await connectAsync(url, options);
    onTestFinished(() => publisher.endAsync(true));
    return () => succeeds(publisher.publishAsync('wide', 'm', { qos: 1 }));
  },
  async amqp(server) {
    const connection = await connect(`amqp://127.0.0.1:${server.address('amqp').port}`, { noDelay: true });
    const blocked = new Promise<false>((resolve) => connection.once('blocked', () => resolve(false)));
    const channel = await connection.on('error', () => undefined).createConfirmChannel();
    for (let index = 0; index < SUBSCRIBERS; index++) {
      await channel.assertQueue(`q${index}`);
      await channel.bindQueue(`q${index}`, 'amq.fanout', '');
    }
    return () => {
      channel.publish('amq.fanout', '', Buffer.from('m'), { persistent: true });
      return Promise.race([blocked, succeeds(channel.waitForConfirms().then(() => true))]);
    };
  },
  async gcp(server) {
    const call = (method: string, path: string, body: object) =>
      callHttp(server.address('gcp').port, method, `/v1/projects/p/${path}`, body);
    await call('PUT', 'topics/wide', {});
    await inParallel(SUBSCRIBERS, 10, (index) =>
      call('PUT', `subscriptions/sub${index}`, { topic: 'projects/p/topics/wide' }),
    );
    return () => succeeds(call('POST', 'topics/wide:publish', { messages: [{ data: 'bQ==' }] }));
  },
};

it.each(['mqtt', 'amqp', 'gcp'] as const)(
  'a topic with many small backlogs is stopped before it raises the alarm: %s',
  async (protocol) => {
    const config = { store: { engine: 'memory', memoryMaxBytes: LIMIT_BYTES } } as const;
    const server = await startServer({ connectors: [protocol], alone: true, config });
    onTestFinished(() => server.stop());
    const { broker } = server;
    const publish = await FAN_OUTS[protocol]!(server);
    const [ballast, other] = [channelName('ballast'), channelName('other')];
    await broker.change([
      { do: 'create-queue', channel: ballast, settings: { durable: false } },
      { do: 'create-queue', channel: other, settings: {} },
    ]);
    const { parts } = (await (await fetch(`${urlOf(server, 'api')}/api/v1/memory`)).json()) as Json<'Memory'>;
    await broker.send(
      [{ channel: ballast, body: Buffer.alloc(LIMIT_BYTES - parts[0]!.usedBytes - MIB / 2) }],
      { form: 'send' },
    );

    let taken = 0;
    while (taken < PUBLISHES_MAX && (await publish())) taken++;
    expect(taken).toBeGreaterThan(0);
    expect(taken).toBeLessThan(PUBLISHES_MAX);
    expect(broker.resourceAlarms()).toEqual([]);
    expect(await broker.send([{ channel: other, body: Buffer.from('m') }], { form: 'send' })).toMatchObject([
      { ok: true },
    ]);
  },
);
