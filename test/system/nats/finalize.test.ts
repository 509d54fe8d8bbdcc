import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openRecords } from '../../../src/app/cluster/inventory/records.js';
import type { ConfigOverrides } from '../../../src/app/index.js';
import { SystemClock } from '../../../src/base/clock.js';
import { keySpaceOf } from '../../../src/cluster/keyed/keys.js';
import { openNatsCoordinator } from '../../../src/cluster/nats/coordinator.js';
import { runCli } from '../../support/broker/cli.js';
import { runWithSettings } from '../../support/broker/store-command.js';
import { RawAmqp } from '../../support/clients/raw-amqp.js';
import { startNatsNode, warningLog } from '../../support/cluster/nats-node.js';
import { natsMissing, startNats } from '../../support/cluster/nats-server.js';
import { isFinalized } from '../../../src/core/ports/store-features.js';

const PATIENT = { timeout: 60_000 };
const BUCKET = 'polymq-cluster';
const CONTROLLER_STREAMS = ['polymq-journal-0', 'polymq-checkpoint-0'];

async function setUp() {
  const nats = await startNats();
  const nc = await connect({ servers: nats.url });
  onTestFinished(() => nc.close().then(() => nats.stop()));
  const start = (partitions = 2, connectors: ConfigOverrides['connectors'] = {}) =>
    startNatsNode({ url: nats.url, partitions }, { config: { connectors } });
  return {
    start,
    records: await openRecords(nc, BUCKET),
    /** Starts a node and stops it again. */
    startsFinalized: async (partitions = 2) => {
      const node = await start(partitions);
      const found = isFinalized(node.broker.registry);
      await node.stop(0);
      return found;
    },
    /** A member that announces no features. */
    joinAsOlder: async () => {
      const member = await openNatsCoordinator({
        nc,
        id: 'older',
        about: () => ({ host: 'old-host', role: 'gateway' }),
        bucket: BUCKET,
        replicas: 1,
        clock: new SystemClock(),
        monotonicMs: () => performance.now(),
        log: warningLog(),
      });
      onTestFinished(() => member.close());
      return member;
    },
    lose: async (streams: string[]) => {
      for (const name of streams) await (await jetstreamManager(nc)).streams.delete(name);
      const settings = { STORE_ENGINE: 'nats', NATS_URL: nats.url, NATS_REPLICAS: '1' };
      expect(await runWithSettings(settings, 'cluster', 'accept-loss', '0')).toMatchObject({ code: 0 });
    },
  };
}

describe.skipIf(natsMissing !== undefined)("a cluster's first format", { timeout: 120_000 }, () => {
  it('is finalized on each of the nodes that start a new cluster together', async () => {
    const { start } = await setUp();
    const check = async () => isFinalized((await start()).broker.registry);
    expect(await Promise.all([check(), check(), check()])).toEqual([true, true, true]);
  });

  it('is finalized if the first leader ended before it had chosen', async () => {
    const { startsFinalized, records } = await setUp();
    await startsFinalized(1);
    await records.cluster.update((known) => ({ ...known!, isNew: true }));
    expect(await startsFinalized()).toBe(true);
  });

  it('is not finalized with one partition, after raising that number, or after a loss', async () => {
    const { startsFinalized, lose } = await setUp();
    expect([await startsFinalized(1), await startsFinalized(2)]).toEqual([false, false]);
    await lose(CONTROLLER_STREAMS);
    expect(await startsFinalized()).toBe(false);
  });

  it('is not finalized beside an older node, nor when the empty cluster starts again without it', async () => {
    const { startsFinalized, joinAsOlder } = await setUp();
    const older = await joinAsOlder();
    expect(await startsFinalized()).toBe(false);
    await older.close();
    expect(await startsFinalized()).toBe(false);
  });

  it('stays finalized after a loss of the controller, also with the bucket', async () => {
    const { start, startsFinalized, lose } = await setUp();
    await startsFinalized();
    await lose([...CONTROLLER_STREAMS, `KV_${BUCKET}`]);
    expect(await startsFinalized()).toBe(true);
    await lose(CONTROLLER_STREAMS);
    const { registry } = (await start(3)).broker;
    expect([isFinalized(registry), keySpaceOf(registry)]).toEqual([true, 2]);
  });
});

describe.skipIf(natsMissing !== undefined)('polymq cluster finalize', { timeout: 120_000 }, () => {
  it('waits for the last older node, and is named by the status until it has run', async () => {
    const { start, joinAsOlder, records } = await setUp();
    const older = await joinAsOlder();
    const leader = await start();
    const follower = await start();
    const run = (...args: string[]) => runCli(follower, ['cluster', ...args]);
    const status = async () => JSON.parse((await run('status', '--json')).out);
    expect((await run('status')).out).toMatch(/these nodes: older\n.*run: polymq cluster finalize\n/);
    expect(await run('finalize')).toMatchObject({
      code: 1,
      out: '',
      error: expect.stringContaining('Node older on old-host runs an older version'),
    });

    await older.close();
    await expect
      .poll(status, PATIENT)
      .toMatchObject({ pendingUpgrade: { command: 'polymq cluster finalize', olderNodes: [] } });
    expect(JSON.stringify((await status()).health)).not.toContain('finalize');
    await expect.poll(async () => (await run('finalize')).out, PATIENT).toContain('is finalized. Earlier');
    expect([leader, follower].map(({ broker }) => isFinalized(broker.registry))).toEqual([true, true]);
    expect(await status()).not.toHaveProperty('pendingUpgrade');
    expect(await run('finalize', '--json')).toMatchObject({
      code: 0,
      out: '{"outcome":"already-finalized"}\n',
    });
    await expect.poll(() => records.cluster.read(), PATIENT).toMatchObject({ keySpace: 2 });
  });

  it('says that forwarded connections stay on the controller, and the status counts them', async () => {
    const { start, joinAsOlder } = await setUp();
    const older = await joinAsOlder();
    const connectors = { amqp: { enable: true, port: 0 } };
    const leader = await start(2, connectors);
    const follower = await start(2, connectors);
    const client = await RawAmqp.open(follower.address('amqp').port);
    onTestFinished(() => void client.socket.destroy());
    await older.close();
    const run = async (command: string) => (await runCli(leader, ['cluster', command])).out;
    await expect.poll(() => run('finalize'), PATIENT).toContain('until their clients reconnect');
    await expect
      .poll(() => run('status'), PATIENT)
      .toMatch(/forwarded to the controller's leader.*: \w+ \(1\)/);
    await client.close();
    await expect.poll(() => run('status'), PATIENT).not.toContain('forwarded');
  });

  it('changes nothing in a cluster with one partition', async () => {
    const node = await (await setUp()).start(1);
    expect((await runCli(node, ['cluster', 'finalize'])).out).toContain('nothing to finalize');
    expect(isFinalized(node.broker.registry)).toBe(false);
  });
});
