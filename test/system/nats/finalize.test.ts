import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openRecords } from '../../../src/app/cluster/inventory/records.ts';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { withFeatures } from '../../../src/cluster/features.ts';
import { keySpaceOf } from '../../../src/cluster/keyed/keys.ts';
import { openNatsCoordinator } from '../../../src/cluster/nats/coordinator.ts';
import { partitionCountIn } from '../../../src/cluster/catalog/records.ts';
import { runCli } from '../../support/broker/cli.ts';
import { runWithSettings } from '../../support/broker/store-command.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { startNatsNode, warningLog } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { featuresInUse, formatFor, NUMBERED_CALLS } from '../../../src/core/ports/store-features.ts';

const PATIENT = { timeout: 60_000 };
const BUCKET = 'polymq-cluster';
const CONTROLLER_STREAMS = ['polymq-journal-0', 'polymq-checkpoint-0'];
const FEATURES_0_7 = String(withFeatures({})['features']).replace('site.unwanted', '');
const FEATURES_0_6 = FEATURES_0_7.replace(NUMBERED_CALLS, '');

const formatOf = ({ broker }: RunningBroker): number => formatFor(featuresInUse(broker.registry));

async function setUp() {
  const nats = await startNats();
  const nc = await connect({ servers: nats.url });
  onTestFinished(() => nc.close().then(() => nats.stop()));
  const log = warningLog();
  const start = (partitions = 2, connectors: ConfigOverrides['connectors'] = {}) =>
    startNatsNode({ url: nats.url, partitions }, { log, config: { connectors } });
  return {
    start,
    migrations: () => log.lines.filter((line) => line.includes('0.6.0 and earlier can no longer')).length,
    /** The subjects of every stream. */
    contents: async () => {
      const { streams } = await jetstreamManager(nc);
      const read = async (name: string) =>
        Object.keys((await streams.info(name, { subjects_filter: '>' })).state.subjects ?? {}).sort();
      return Promise.all((await streams.names().next()).map(read));
    },
    /** The last heartbeat of a killed node of 0.1.0. */
    leaveHeartbeat: () => nc.request(`$KV.${BUCKET}.members.killed`, JSON.stringify({ term: 1, about: {} })),
    records: await openRecords(nc, BUCKET),
    /** Starts a node and stops it again. */
    formatAtStart: async (partitions = 2) => {
      const node = await start(partitions);
      const found = formatOf(node);
      await node.stop(0);
      return found;
    },
    joinAsOlder: async (features: string) => {
      const member = await openNatsCoordinator({
        nc,
        id: 'older',
        about: () => ({ host: 'old-host', role: 'gateway', features }),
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

describe.skipIf(natsMissing !== undefined)("a cluster's format", { timeout: 120_000 }, () => {
  it('is the newest on each of the nodes that start a new cluster together', async () => {
    const { start, migrations } = await setUp();
    const check = async () => formatOf(await start());
    expect(await Promise.all([check(), check(), check()])).toEqual([14, 14, 14]);
    expect(migrations()).toBe(0);
  });

  it('is the newest if the first leader ended before it had chosen, and the next starts beside 0.7.0', async () => {
    const { formatAtStart, records, joinAsOlder, migrations } = await setUp();
    await formatAtStart(1);
    await records.cluster.update((known) => ({ ...known!, isNew: true }));
    await joinAsOlder(FEATURES_0_7);
    expect([await formatAtStart(), migrations()]).toEqual([14, 0]);
  });

  it("is migrated once to that of 0.7.0, in spite of a killed node's heartbeat", async () => {
    const { start, formatAtStart, leaveHeartbeat, migrations, lose } = await setUp();
    expect(await formatAtStart(1)).toBe(0);
    await leaveHeartbeat();
    const nodes = await Promise.all([start(), start()]);
    expect(nodes.map(formatOf)).toEqual([14, 14]);
    // A standby that still has one partition must not take over, although no channel is outside the controller.
    expect(partitionCountIn(nodes[0].broker.registry)).toBe(2);
    await Promise.all(nodes.map((node) => node.stop(0)));
    await lose(CONTROLLER_STREAMS);
    expect([await formatAtStart(), migrations()]).toEqual([14, 1]);
  });

  it('stays after a loss of the controller, also with the bucket', async () => {
    const { start, formatAtStart, lose } = await setUp();
    await formatAtStart();
    await lose([...CONTROLLER_STREAMS, `KV_${BUCKET}`]);
    expect(await formatAtStart()).toBe(14);
    await lose(CONTROLLER_STREAMS);
    const node = await start(3);
    expect([formatOf(node), keySpaceOf(node.broker.registry)]).toEqual([14, 2]);
  });
});

describe.skipIf(natsMissing !== undefined)('a node that starts', { timeout: 120_000 }, () => {
  it.each([
    ['0.6.0', 1, FEATURES_0_6, 'a release before 0.7.0 (older on old-host). Upgrade every node to 0.7.0'],
    ['0.7.0', 2, FEATURES_0_7, 'Set NATS_PARTITIONS=1. Or stop all nodes'],
  ])(
    'beside %s with NATS_PARTITIONS=%i refuses a cluster of one partition, and writes nothing',
    async (_release, partitions, features, advice) => {
      const { start, formatAtStart, joinAsOlder, contents } = await setUp();
      await formatAtStart(1);
      await joinAsOlder(features);
      const before = await contents();
      await expect(start(partitions)).rejects.toThrow(advice);
      expect(await contents()).toEqual(before);
    },
  );
});

describe.skipIf(natsMissing !== undefined)('polymq cluster finalize', { timeout: 120_000 }, () => {
  it('finds a migrated cluster finalized, as the inventory says too', async () => {
    const { start, formatAtStart, records } = await setUp();
    await formatAtStart(1);
    const node = await start();
    const run = (...args: string[]) => runCli(node, ['cluster', ...args]);
    expect(JSON.parse((await run('status', '--json')).out)).not.toHaveProperty('pendingUpgrade');
    expect(await run('finalize', '--json')).toMatchObject({
      code: 0,
      out: '{"outcome":"already-finalized"}\n',
    });
    await expect
      .poll(() => records.cluster.read(), PATIENT)
      .toMatchObject({ keySpace: 2, numbersCalls: true });
  });

  it('changes nothing in a cluster with one partition', async () => {
    const node = await (await setUp()).start(1);
    expect((await runCli(node, ['cluster', 'finalize'])).out).toContain('nothing to finalize');
    expect(formatOf(node)).toBe(0);
  });
});

it.skipIf(natsMissing !== undefined)(
  'the status counts the AMQP connections that the MQTT bridge keeps on the controller',
  async () => {
    const { start } = await setUp();
    const on = { enable: true, port: 0 };
    const connectors = { amqp: on, mqtt: { ...on, tlsPort: 0, wsPort: 0, exchange: 'amq.topic' } };
    const leader = await start(2, connectors);
    const follower = await start(2, connectors);
    const client = await RawAmqp.open(follower.address('amqp').port);
    onTestFinished(() => void client.socket.destroy());
    const status = async () => (await runCli(leader, ['cluster', 'status'])).out;
    await expect.poll(status, PATIENT).toMatch(/forwarded to the controller's leader.*: \w+ \(1\)/);
    await client.close();
    await expect.poll(status, PATIENT).not.toContain('forwarded');
  },
);
