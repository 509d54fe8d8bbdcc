import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';

const channel = channelName('orders');

describe.skipIf(natsMissing !== undefined)('one node on NATS', () => {
  let nats: NatsServers;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());

  async function start(settings: ConfigOverrides['nats']): Promise<RunningBroker> {
    const config = { host: '127.0.0.1', api: { port: 0 }, grpc: { enable: false }, rest: { enable: false } };
    const own = { url: nats.url, replicas: 1, partitions: 1, ...settings };
    const node = await startPolymq({ config: { ...config, store: { engine: 'nats' }, nats: own } });
    onTestFinished(() => node.stop(0));
    return node;
  }

  it.each([true, false])(
    'with compression %s stores what a node with the other setting reads',
    async (compression) => {
      const name = `compression-${String(compression)}`;
      const body = Buffer.alloc(400_000, 'an order and its items ');
      const first = await start({ name, compression });
      await first.broker.send([{ channel, body }], { form: 'send', createMissing: true });
      await first.stop(0);
      const nc = await connect({ servers: nats.url });
      const { state } = await (await jetstreamManager(nc)).streams.info(`${name}-journal-0`);
      await nc.close();
      expect(state.bytes < body.length / 2).toBe(compression);
      const [found] = await (await start({ name, compression: !compression })).broker.peek(channel, 1);
      expect(body.equals(found?.message.body ?? Buffer.alloc(0))).toBe(true);
    },
  );

  it('is not ready while it has no lease', async () => {
    const node = await start({ name: 'lease' });
    const ready = (): Promise<Response> => fetch(`http://127.0.0.1:${node.address('api').port}/ready`);
    expect((await ready()).status).toBe(200);
    nats.signal(0, 'SIGSTOP');
    try {
      await vi.waitFor(async () => expect(await (await ready()).text()).toContain('no lease'), 10_000);
    } finally {
      nats.signal(0, 'SIGCONT');
    }
  });
});
