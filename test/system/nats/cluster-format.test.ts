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
import { NODE_STORE_FEATURES } from '../../support/core/store-features.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { startNatsNode, warningLog } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { featuresInUse, STORE_FEATURES } from '../../../src/core/ports/store-features.ts';

const PATIENT = { timeout: 60_000 };
const BUCKET = 'polymq-cluster';
const CONTROLLER_STREAMS = ['polymq-journal-0', 'polymq-checkpoint-0'];
/** What a node announced before the previous release. */
const OLDER_FEATURES = String(withFeatures({})['features']).replace('site.unwanted', '');
const ALL = STORE_FEATURES.size;
const WITH_ONE_PARTITION = NODE_STORE_FEATURES.length;

const featureCount = ({ broker }: RunningBroker): number => featuresInUse(broker.registry).length;

async function setUp() {
  const nats = await startNats();
  const nc = await connect({ servers: nats.url });
  onTestFinished(() => nc.close().then(() => nats.stop()));
  const log = warningLog();
  const start = (partitions = 2, connectors: ConfigOverrides['connectors'] = {}) =>
    startNatsNode({ url: nats.url, partitions }, { log, config: { connectors } });
  return {
    start,
    migrations: () => log.lines.filter((line) => line.includes('Migrated the cluster')).length,
    /** The subjects of every stream. */
    contents: async () => {
      const { streams } = await jetstreamManager(nc);
      const read = async (name: string) =>
        Object.keys((await streams.info(name, { subjects_filter: '>' })).state.subjects ?? {}).sort();
      return Promise.all((await streams.names().next()).map(read));
    },
    /** The last heartbeat of a killed node that announced no feature. */
    leaveHeartbeat: () => nc.request(`$KV.${BUCKET}.members.killed`, JSON.stringify({ term: 1, about: {} })),
    records: await openRecords(nc, BUCKET),
    /** Starts a node and stops it again. */
    featuresAtStart: async (partitions = 2) => {
      const node = await start(partitions);
      const found = featureCount(node);
      await node.stop(0);
      return found;
    },
    joinAsOlder: async () => {
      const member = await openNatsCoordinator({
        nc,
        id: 'older',
        about: () => ({ host: 'old-host', role: 'gateway', features: OLDER_FEATURES }),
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
    const check = async () => featureCount(await start());
    expect(await Promise.all([check(), check(), check()])).toEqual([ALL, ALL, ALL]);
    expect(migrations()).toBe(0);
  });

  it('is the newest if the first leader ended before it had chosen', async () => {
    const { featuresAtStart, records, migrations } = await setUp();
    await featuresAtStart(1);
    await records.cluster.update((known) => ({ ...known!, isNew: true }));
    expect([await featuresAtStart(), migrations()]).toEqual([ALL, 0]);
  });

  it("is migrated once, in spite of a killed node's heartbeat", async () => {
    const { start, featuresAtStart, leaveHeartbeat, migrations, lose, records } = await setUp();
    expect(await featuresAtStart(1)).toBe(WITH_ONE_PARTITION);
    await leaveHeartbeat();
    const nodes = await Promise.all([start(), start()]);
    expect(nodes.map(featureCount)).toEqual([ALL, ALL]);
    // A standby that still has one partition must not take over, although no channel is outside the controller.
    expect(partitionCountIn(nodes[0].broker.registry)).toBe(2);
    await expect
      .poll(() => records.cluster.read(), PATIENT)
      .toMatchObject({ keySpace: 2, numbersCalls: true });
    await Promise.all(nodes.map((node) => node.stop(0)));
    await lose(CONTROLLER_STREAMS);
    expect([await featuresAtStart(), migrations()]).toEqual([ALL, 1]);
  });

  it('stays after a loss of the controller, also with the bucket', async () => {
    const { start, featuresAtStart, lose } = await setUp();
    await featuresAtStart();
    await lose([...CONTROLLER_STREAMS, `KV_${BUCKET}`]);
    expect(await featuresAtStart()).toBe(ALL);
    await lose(CONTROLLER_STREAMS);
    const node = await start(3);
    expect([featureCount(node), keySpaceOf(node.broker.registry)]).toEqual([ALL, 2]);
  });
});

describe.skipIf(natsMissing !== undefined)('a node that starts', { timeout: 120_000 }, () => {
  it.each([1, 2])(
    'with %i partitions refuses a node that is older than the previous release, and writes nothing',
    async (partitions) => {
      const { start, featuresAtStart, joinAsOlder, contents } = await setUp();
      await featuresAtStart(partitions);
      const older = await joinAsOlder();
      const before = await contents();
      await expect(start(partitions)).rejects.toThrow(
        'it has nodes of a release before 0.8.0 (older on old-host). Upgrade every node to 0.8.0 first, or stop all nodes',
      );
      expect(await contents()).toEqual(before);
      await older.close();
      await start(partitions);
    },
  );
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
