import { startBroker } from '../../connector-rules/support/brokers.ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { Forwarder } from '../../../src/ops/routes/forward.ts';
import { RoutePeers } from '../../../src/ops/routes/route-peers.ts';
import { urlOf } from '../../support/broker/server.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';

const PATIENT = { timeout: 60_000, interval: 50 };
const QUEUES = ['q1', 'q2', 'q3'].map(channelName);
const LOGS = ['l1', 'l2', 'l3'].map(channelName);
const SOURCES = [...QUEUES, ...LOGS];
const OUT = channelName('out');

/** The names of the routes that a node has gauges for. */
async function routesOn(node: RunningBroker): Promise<string[]> {
  const text = await (await fetch(`${urlOf(node, 'api')}/metrics`)).text();
  return Array.from(text.matchAll(/^polymq_route_waiting\{route="(\w+)"/gm), ([, name]) => name!).sort();
}

async function expectAtSources(nodes: readonly RunningBroker[]): Promise<void> {
  for (const node of nodes)
    await vi.waitFor(async () => {
      const led = [
        ...LOGS.filter((log) => node.placement!.owns({ log })),
        ...QUEUES.filter((queue) => node.placement!.owns({ queue })),
      ];
      expect(await routesOn(node)).toEqual(led);
    }, PATIENT);
}

/** Keeps the next batch of each route from being stored until `release`. */
function holdBatches() {
  const released = Promise.withResolvers<undefined>();
  const forward = Reflect.get(Forwarder.prototype, 'forward');
  const spy = vi.spyOn(Forwarder.prototype, 'forward').mockImplementation(async function (
    this: Forwarder,
    ...args
  ) {
    await released.promise;
    return forward.apply(this, args);
  });
  onTestFinished(() => released.resolve(undefined));
  return {
    held: vi.waitUntil(() => spy.mock.calls.length >= SOURCES.length, PATIENT).then(() => spy.mockRestore()),
    release: () => released.resolve(undefined),
  };
}

describe.skipIf(natsMissing !== undefined)('routes in a cluster', () => {
  it('follow their sources in order and without duplicates, and are managed through any node', async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    onTestFinished(() => void vi.restoreAllMocks());
    const environment = {
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: '4',
      NATS_LEASE_MS: '10000',
      TRACE_ENABLE: 'true',
    };
    const first = await startBroker(environment);
    const second = await startBroker(environment);
    await balanced([first, second]);
    const { broker } = second;
    const api = new AdminApi(second);
    await broker.change([
      ...LOGS.map((channel) => ({ do: 'create-log', channel }) as const),
      ...[...QUEUES, OUT].map((channel) => ({ do: 'create-queue', channel }) as const),
    ]);
    for (const name of SOURCES) await api.create('route', { name, from: name, to: OUT });
    let sent = 0;
    const send = async () => {
      const number = sent++;
      const one = (channel: typeof OUT) => ({ channel, body: Buffer.from(`${channel} ${number}`) });
      await Promise.all([broker.send(QUEUES.map(one), { form: 'send' }), broker.append(LOGS.map(one))]);
    };
    const expectAll = () =>
      vi.waitFor(async () => {
        const bodies = (await broker.peek(OUT, 1_000)).map(({ message }) =>
          Buffer.from(message.body).toString(),
        );
        for (const name of SOURCES)
          expect(bodies.filter((body) => body.startsWith(name))).toEqual(
            Array.from({ length: sent }, (_, i) => `${name} ${i}`),
          );
      }, PATIENT);
    /** The old runners have a batch out while the new ones could take the next message. */
    const during = async (move: () => Promise<unknown>) => {
      const { held, release } = holdBatches();
      await send();
      await held;
      const claims = vi.spyOn(RoutePeers.prototype, 'untilReleased');
      await move();
      await vi.waitUntil(() => claims.mock.calls.some(([ids]) => ids.length > 0), PATIENT);
      claims.mockRestore();
      for (let i = 0; i < 10; i++) await send();
      release();
      await expectAll();
    };

    await expectAtSources([first, second]);
    const nodes = [first, second];
    await during(async () => {
      nodes.push(await startBroker(environment));
      await balanced(nodes);
    });
    await expectAtSources(nodes);

    for (const name of SOURCES) await api.call('PATCH', pathOf('route', name), { paused: true });
    await send();
    for (const name of SOURCES)
      await expect.poll(() => api.get('route', name), PATIENT).toMatchObject({ stats: { backlog: 1 } });
    for (const name of SOURCES) await api.call('PATCH', pathOf('route', name), { paused: false });
    await expectAll();
    await expectAtSources(nodes);

    await send();
    await nodes.shift()!.stop(0);
    await balanced(nodes);
    await expectAtSources(nodes);
    await send();
    await expectAll();

    await vi.waitFor(() => broker.change([{ do: 'delete-queue', channel: OUT }]), PATIENT);
    const waiting = "Its target 'out' does not exist.";
    for (const name of QUEUES) {
      const { messageId } = await api.call<{ messageId: string }>(
        'POST',
        `${pathOf('native-queue', name)}/publish`,
        { body: 'm' },
      );
      for (const asked of nodes.map((node) => new AdminApi(node))) {
        await expect
          .poll(() => asked.get('route', name), PATIENT)
          .toMatchObject({ waiting, stats: { backlog: 1 } });
        await expect
          .poll(async () => JSON.stringify(await asked.call('GET', `trace?messageId=${messageId}`)), PATIENT)
          .toContain(waiting);
      }
    }
    await api.create('native-queue', { name: OUT });
    const topics = ['top1', 'top2', 'top3'];
    for (const name of topics) {
      await api.create('pubsub-topic', { name });
      await api.create('route', { name, from: `gcp.${name}`, to: OUT });
    }
    for (const name of [...SOURCES, ...topics]) await api.call('DELETE', pathOf('route', name));
    expect(await Promise.all(nodes.map(routesOn))).toEqual([[], []]);
    expect(await api.names('kind=pubsub-subscription')).toEqual([]);
  }, 300_000);
});
