import { connect, type ConfirmChannel } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startHostedBroker } from '../../../src/app/testing/hosted-broker.ts';
import type { StrictHit } from '../../../src/core/strict/strict-mode.ts';
import { of } from '../../../src/transport/amqp10/types/value.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';

async function start(strict: boolean, amqp: object = {}, points = '') {
  const warnings: string[] = [];
  const options = {
    strict,
    protocols: ['amqp', 'stomp'],
    config: { strict: { points }, connectors: { amqp } },
  };
  const { env, ports, methods } = await startHostedBroker(options, (warning) => warnings.push(warning));
  onTestFinished(() => methods.stop());
  return {
    ports,
    warnings,
    hits: async () => {
      const response = await fetch(`${env['POLYMQ_API']}/api/v1/strict`);
      return ((await response.json()) as { hits: StrictHit[] }).hits;
    },
    /** Rejects with the error that closes the channel or the connection. */
    amqp: async (work: (channel: ConfirmChannel) => Promise<unknown>, path = '') => {
      const connection = await connect(`amqp://127.0.0.1:${ports['amqp']}${path}`);
      const channel = await connection.createConfirmChannel();
      let failure: Error | undefined;
      for (const one of [connection, channel]) one.on('error', (error: Error) => (failure ??= error));
      await work(channel).catch((error: unknown) => {
        throw failure ?? error;
      });
      await connection.close();
    },
    links: async () => {
      const client = await LinkClient.connect(ports['amqp']!);
      onTestFinished(() => client.close());
      return client;
    },
  };
}

type Broker = Awaited<ReturnType<typeof start>>;

const publishing = (bytes: number, options: object) => (broker: Broker) =>
  broker.amqp((channel) => {
    channel.sendToQueue('orders', Buffer.alloc(bytes), options);
    return channel.waitForConfirms();
  });
const declaring = (options: object) => (broker: Broker) =>
  broker.amqp((channel) => channel.assertQueue('orders', options));
const putting =
  (path: string, body: object) =>
  async ({ ports }: Broker) => {
    const url = `http://127.0.0.1:${ports['amqp-management']}/api/${path}`;
    const response = await fetch(url, { method: 'PUT', body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
  };
const nothing = (): Promise<void> => Promise.resolve();

const CASES: readonly [point: string, error: RegExp, run: (broker: Broker) => Promise<unknown>][] = [
  ['rabbitmq-frame-max', /ConnectionClose/, (broker) => broker.amqp(nothing, '?frameMax=4096')],
  [
    'rabbitmq-message-size',
    /406.*larger than configured max size 16777216.*rabbitmq-message-size/,
    publishing(2 ** 24 + 1, {}),
  ],
  [
    'rabbitmq-delivery-limit',
    /gone after 21 deliveries/,
    (broker) =>
      broker.amqp(async (channel) => {
        await channel.assertQueue('orders', { arguments: { 'x-queue-type': 'quorum' } });
        channel.sendToQueue('orders', Buffer.from('poison'));
        await channel.waitForConfirms();
        for (let n = 0; n < 22; n++) {
          const message = await channel.get('orders');
          if (message === false) throw new Error(`gone after ${n} deliveries`);
          channel.reject(message, true);
          await channel.checkQueue('orders');
        }
      }),
  ],
  ['rabbitmq-unknown-vhost', /ConnectionClose/, (broker) => broker.amqp(nothing, '/shop')],
  [
    'rabbitmq-unknown-vhost',
    /Virtual host 'localhost' access denied.*rabbitmq-unknown-vhost/,
    async ({ ports }) => {
      const client = await RawStomp.open(ports['stomp']!);
      client.send('CONNECT', ['accept-version:1.2', 'host:localhost']);
      const { command, body } = await client.next();
      client.socket.destroy();
      if (command !== 'CONNECTED') throw new Error(body.toString());
    },
  ],
  [
    'rabbitmq-mirroring-policy',
    /400.*not recognised/,
    putting('policies/%2F/ha', { pattern: '', definition: { 'ha-mode': 'all' } }),
  ],
  [
    'rabbitmq-password-and-hash',
    /400.*both_password/,
    putting('users/u', { password: 'a', password_hash: 'YWJj' }),
  ],
  ['rabbitmq-user-id', /406.*user_id property set to 'bob'/, publishing(1, { userId: 'bob' })],
  [
    'rabbitmq-channel-flow',
    /540.*active=false.*rabbitmq-channel-flow/,
    (broker) =>
      broker.amqp((channel) => {
        // amqplib has no function for channel.flow.
        const [flow, flowOk] = [(20 << 16) + 20, (20 << 16) + 21];
        const raw = channel as unknown as { rpc(...words: unknown[]): Promise<unknown> };
        return raw.rpc(flow, { active: false }, flowOk);
      }),
  ],
  [
    'rabbitmq-queue-filter',
    /amqp:not-implemented/,
    async (broker) => {
      await declaring({})(broker);
      const selector = of.described('apache.org:selector-filter:string', of.string('n = 1'));
      await (
        await broker.links()
      ).receiver('/queues/orders', { filter: new Map([['jms-selector', selector]]) });
    },
  ],
];

const CASES_OF_4_3: typeof CASES = [
  ['rabbitmq-transient-queue', /541.*transient_nonexcl_queues/, declaring({ durable: false })],
  [
    'rabbitmq-master-locator',
    /541.*queue_master_locator/,
    declaring({ arguments: { 'x-queue-master-locator': 'client-local' } }),
  ],
  [
    'rabbitmq-address-v1',
    /amqp:invalid-field/,
    async (broker) => (await broker.links()).sender('/topic/news'),
  ],
];

describe.each([
  ...CASES.map(([point, error, run]) => ({ point, error, run, amqp: { managementEnable: true } })),
  ...CASES_OF_4_3.map(([point, error, run]) => ({ point, error, run, amqp: { serverVersion: '4.10.0' } })),
])('$point', ({ point, error, run, amqp }) => {
  it('fails in strict mode', async () => {
    await expect(run(await start(true, amqp, 'rabbitmq-queue-filter'))).rejects.toThrow(error);
  });

  it('is otherwise accepted, and reported once', async () => {
    const broker = await start(false, amqp);
    await run(broker);
    expect(await broker.hits()).toMatchObject([{ point, count: 1 }]);
    expect(broker.warnings).toEqual([expect.stringContaining(point)]);
  });
});

it("accepts in strict mode what the user's settings and the announced version allow", async () => {
  const broker = await start(true, { rabbitmq4Strict: false, maxMessageSize: 2 ** 25, initialVhost: 'shop' });
  await broker.amqp(nothing, '/shop?frameMax=4096');
  await publishing(2 ** 24 + 1, { userId: 'guest' })(broker);
  for (const [, , run] of CASES_OF_4_3.toSpliced(1, 1)) await run(broker);
  expect(await broker.hits()).toEqual([]);
});

describe('as RabbitMQ 4.3', () => {
  const QUORUM = { 'x-queue-type': 'quorum' };

  it.for([{}, { 'x-delivery-limit': 2 }])(
    'does not count a nack towards the delivery limit (%o)',
    async (limit) => {
      const broker = await start(true, { serverVersion: '4.3.0' });
      await broker.amqp(async (channel) => {
        await channel.assertQueue('orders', { arguments: { ...QUORUM, ...limit } });
        channel.sendToQueue('orders', Buffer.from('poison'));
        await channel.waitForConfirms();
        const nacks = 25;
        let count = 0;
        for (let got = await channel.get('orders'); got !== false; got = await channel.get('orders')) {
          expect(got.fields.redelivered).toBe(count > 0);
          expect(got.properties.headers?.['x-acquired-count'] ?? 0).toBe(count);
          if (count++ < nacks) channel.nack(got, false, true);
          else channel.reject(got, true);
          await channel.checkQueue('orders');
        }
        expect(count).toBe(nacks + (limit['x-delivery-limit'] ?? 20) + 1);
      });
    },
  );

  it("accepts STOMP's transient subscription with a queue name", async () => {
    const { ports } = await start(true, { serverVersion: '4.3.0' });
    const client = await RawStomp.open(ports['stomp']!);
    onTestFinished(() => void client.socket.destroy());
    client.send('CONNECT', ['accept-version:1.2', 'host:/']);
    await client.next();
    client.send('SUBSCRIBE', ['id:1', 'destination:/topic/news', 'x-queue-name:mine', 'receipt:r']);
    expect(await client.next()).toMatchObject({ command: 'RECEIPT' });
  });
});

describe('a queue name that `serve` would refuse', () => {
  const declareTwo = (broker: Broker) =>
    broker.amqp(async (channel) => {
      for (const name of ['plain', 'Order, Shop_a', 'Order, Shop_b']) await channel.assertQueue(name);
    });

  it('gets one warning that names the setting', async () => {
    const broker = await start(true);
    await declareTwo(broker);
    expect(broker.warnings).toEqual([
      expect.stringMatching(/'Order, Shop_a'.*CONNECTORS_AMQP_STRICT_NAMES=false/),
    ]);
  });

  it('gets none once the user has turned strict names off', async () => {
    const broker = await start(true, { strictNames: false });
    await declareTwo(broker);
    expect(broker.warnings).toEqual([]);
  });
});

it('warns once that `serve` has no management API by default', async () => {
  const { ports, warnings } = await start(true);
  for (const path of ['overview', 'queues'])
    await (await fetch(`http://127.0.0.1:${ports['amqp-management']}/api/${path}`)).text();
  expect(warnings).toEqual([expect.stringContaining('CONNECTORS_AMQP_MANAGEMENT_ENABLE=true')]);
});
