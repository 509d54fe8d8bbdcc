import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName, type ChannelName } from '../../../src/core/channel-name.ts';
import { natsStreamNames } from '../../../src/journal/jetstream/index.ts';
import { urlOf } from '../../support/broker/server.ts';
import { startNatsNode } from '../../support/cluster/nats-node.ts';
import { natsIsAtLeast, startNats, type NatsOptions } from '../../support/cluster/nats-server.ts';
import { IMPORTED_VARZ } from '../../support/cluster/nats-system-services.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const MIB = 1 << 20;
const LIMIT_BYTES = 32 * MIB;
const SERVER_LIMIT = `max_file_store: ${LIMIT_BYTES}`;
const ACCOUNT_LIMIT = `accounts { APP { jetstream { max_file: ${LIMIT_BYTES} }, users: [{ user: app, password: app }] } }\nno_auth_user: app`;
const PATIENT = { timeout: 60_000, interval: 200 };
const QUEUES = ['a', 'b', 'c'].map((name) => channelName(name));
const body = randomBytes(MIB / 4);

/** These servers report their settings, and do not sync. */
const UNSYNCED = { config: { store: { engine: 'nats', sync: 'interval' } } } as const;

async function startServers(options: NatsOptions) {
  const nats = await startNats(options);
  onTestFinished(() => nats.stop());
  // The long lease keeps a busy machine from causing a failover.
  return { url: nats.url, replicas: options.servers ?? 1, leaseMs: 30_000 };
}

async function freeBytesOf(node: RunningBroker): Promise<number> {
  const metrics = await (await fetch(`${urlOf(node, 'api')}/metrics`)).text();
  return Number(/^polymq_store_free_bytes (.*)/m.exec(metrics)?.[1]);
}

async function drain({ broker }: RunningBroker, channel: ChannelName): Promise<number> {
  const dispatchMode = { kind: 'lease', leaseMs: 600_000 } as const;
  for (let count = 0; ;) {
    const tokens = await broker.receive({ channel, max: 10, waitMs: 0, dispatchMode });
    if (tokens.length === 0) return count;
    await broker.settle({ tokens, settlement: { kind: 'ack' }, durable: true });
    count += tokens.length;
  }
}

describe('the storage of NATS', () => {
  it.skipIf(!natsIsAtLeast(10)).each<[string, NatsOptions]>([
    ['a reported max_file_store', { jetstream: SERVER_LIMIT, config: IMPORTED_VARZ }],
    ["an account's max_file", { config: ACCOUNT_LIMIT }],
    ['the unseen max_file_store of three servers', { jetstream: SERVER_LIMIT, servers: 3 }],
  ])(
    'refuses a burst before %s, and accepts sends again when it is drained',
    async (_, options) => {
      const settings = { ...(await startServers(options)), partitions: 3 };
      const first = await startNatsNode(settings, UNSYNCED);
      const nodes = [first, await startNatsNode(settings, UNSYNCED)];
      await expect.poll(() => nodes.map((node) => node.partitions?.length), PATIENT).toEqual([2, 1]);
      for (const node of nodes)
        await expect.poll(() => freeBytesOf(node), PATIENT).toBeLessThanOrEqual(LIMIT_BYTES);

      // A small message that stays must not keep the consumed data around it.
      for (const name of ['x', 'y', 'z'])
        await first.broker.send([{ channel: channelName(name), body: Buffer.from(name) }], {
          form: 'send',
          createMissing: true,
        });
      let confirmed = 0;
      const send = async ({ broker }: RunningBroker, channel: ChannelName): Promise<void> => {
        await broker.send([{ channel, body }], { form: 'send', createMissing: true });
        confirmed++;
      };
      const flood = async (node: RunningBroker, channel: ChannelName): Promise<never> => {
        for (;;) await send(node, channel);
      };
      const refusals = new Set<string>();
      await vi.waitFor(async () => {
        const floods = nodes.flatMap((node) => QUEUES.map((queue) => flood(node, queue).catch(String)));
        for (const refusal of await Promise.all(floods)) refusals.add(refusal);
        expect(await freeBytesOf(first)).toBeLessThan(LIMIT_BYTES * 0.21);
      }, PATIENT);
      expect([...refusals].join()).toContain('nearly full');
      expect([...refusals].join()).not.toContain('is full');
      expect(confirmed * body.length).toBeGreaterThan(LIMIT_BYTES * 0.7);

      const drained = await Promise.all(QUEUES.map((queue) => drain(first, queue)));
      expect(drained.reduce((sum, count) => sum + count)).toBe(confirmed);
      for (const queue of QUEUES) await vi.waitFor(() => send(first, queue), PATIENT);
    },
    180_000,
  );

  it.skipIf(!natsIsAtLeast(14))(
    'is used again when the limit of a full server is raised',
    async () => {
      const folder = temporaryFolder();
      onTestFinished(() => folder.remove());
      const file = join(folder.path, 'limit.conf');
      writeFileSync(file, `max_file_store: ${2 * MIB}`);
      // NATS resolves the path from its own temporary folder.
      const nats = await startNats({
        jetstream: `include "../${basename(folder.path)}/limit.conf"`,
        config: IMPORTED_VARZ,
      });
      onTestFinished(() => nats.stop());
      const { broker } = await startNatsNode({ url: nats.url, leaseMs: 30_000 }, UNSYNCED);
      const send = () =>
        broker.send([{ channel: channelName('a'), body }], { form: 'send', createMissing: true });
      await send();

      const nc = await connect({ servers: nats.url });
      onTestFinished(() => nc.close());
      await (await jetstreamManager(nc)).streams.add({ name: 'other' });
      for (let i = 0; i < 10; i++) await nc.request('other', body, { timeout: PATIENT.timeout });
      await expect(send()).rejects.toThrow('full');

      writeFileSync(file, SERVER_LIMIT);
      nats.signal(0, 'SIGHUP');
      await vi.waitFor(send, PATIENT);
      expect(await broker.peek(channelName('a'), 10)).toHaveLength(2);
    },
    90_000,
  );

  it.each([{ servers: 1 }, { servers: 3 }] as const)(
    'is measured on $servers servers without monitoring, and no stream is left behind',
    async (options) => {
      const settings = await startServers({ ...options, jetstream: SERVER_LIMIT });
      const node = await startNatsNode(settings);
      await expect.poll(async () => (await freeBytesOf(node)) / LIMIT_BYTES, PATIENT).toBeCloseTo(1, 1);
      const nc = await connect({ servers: settings.url.split(',') });
      onTestFinished(() => nc.close());
      expect(await natsStreamNames(nc)).not.toContain('polymq-probe');
    },
    90_000,
  );
});
