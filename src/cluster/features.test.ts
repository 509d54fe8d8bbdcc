import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster } from '../../test/support/cluster/memory-cluster.ts';
import { WatchedJournal } from '../../test/support/core/watched-journal.ts';
import { SystemClock } from '../base/clock.ts';
import { silentLog } from '../base/log.ts';
import { openBroker } from '../core/broker.ts';
import { channelName } from '../core/channel-name.ts';
import type { Journal } from '../core/ports/journal.ts';
import {
  featuresInUse,
  STORE_FEATURE_KIND,
  STORE_FEATURES,
  STORE_FORMAT,
  useStoreFeature,
} from '../core/ports/store-features.ts';
import { exportState, importState } from '../core/recovery/portable.ts';
import { openDiskJournal } from '../journal/disk/index.ts';
import { MemoryJournal } from '../journal/memory/index.ts';
import { featureChanges, recordFeatures } from './catalog/record-features.ts';
import type { MemberAbout } from './contract.ts';

/** A feature that exists only here. Deleting it from the table turns this build into an older version. */
const FEATURE = 'test-records';
const FORMAT = 1_000;
const base = { clock: new SystemClock(), log: silentLog };

beforeEach(() => void STORE_FEATURES.set(FEATURE, FORMAT));
afterEach(() => void STORE_FEATURES.delete(FEATURE));

async function checkpointFormat(journal: Journal): Promise<number> {
  return Buffer.from((await journal.checkpoint())?.data ?? []).readUInt32LE(4);
}

async function diskStore(): Promise<{ open: () => Promise<Journal>; formatFile: () => Promise<string> }> {
  const directory = await mkdtemp(join(tmpdir(), 'polymq-features-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return {
    open: () => openDiskJournal({ ...base, directory, minFreeBytes: 0 }),
    formatFile: () => readFile(join(directory, 'format'), 'utf8'),
  };
}

describe('a feature that needs new records, on one node', () => {
  it('makes an older version refuse the store, also after a restart and after an export and import', async () => {
    const [store, copy] = [await diskStore(), await diskStore()];
    const broker = await openBroker({ ...base, journal: await store.open() });
    await broker.change([useStoreFeature(FEATURE)]);
    await broker.close();
    const [from, to] = [await store.open(), await copy.open()];
    await importState({ ...base, journal: to }, exportState({ ...base, journal: from }));
    await to.close();

    STORE_FEATURES.delete(FEATURE);
    for (const { open, formatFile } of [store, copy]) {
      const before = await formatFile();
      await expect(open()).rejects.toThrow(`has format ${FORMAT}, but this version of Polymq supports`);
      expect(await formatFile()).toBe(before);
    }
  });

  it('writes two checkpoints in the new format before it confirms, and an older version refuses them', async () => {
    const journal = new MemoryJournal({});
    const written = vi.spyOn(journal, 'writeCheckpoint');
    const broker = await openBroker({ ...base, journal });
    onTestFinished(() => broker.close());
    await broker.change([useStoreFeature(FEATURE)]);
    await broker.change([useStoreFeature(FEATURE)]);
    const formats = written.mock.calls.map(([, parts]) => Buffer.concat(parts).readUInt32LE(4));
    expect(formats).toEqual([FORMAT, FORMAT]);

    STORE_FEATURES.delete(FEATURE);
    const afterCrash = new MemoryJournal({ image: journal.crash(0) });
    await expect(openBroker({ ...base, journal: afterCrash })).rejects.toThrow(
      `Cannot read checkpoint format ${FORMAT}`,
    );
  });

  it('is refused when no checkpoint can be written', async () => {
    const journal = new MemoryJournal({});
    vi.spyOn(journal, 'writeCheckpoint').mockRejectedValue(new Error('No space'));
    const broker = await openBroker({ ...base, journal });
    onTestFinished(() => broker.close());
    await expect(broker.change([useStoreFeature(FEATURE)])).rejects.toThrow('no checkpoint could be written');
    expect(featuresInUse(broker.registry)).toEqual([]);
  });

  it('is refused when an older node joins while the checkpoints are written', async () => {
    const journal = new MemoryJournal({});
    const written = vi.spyOn(journal, 'writeCheckpoint');
    const requireOnAllNodes = (): void => {
      if (written.mock.calls.length > 0) throw new Error('Upgrade that node');
    };
    const broker = await openBroker({ ...base, journal, requireOnAllNodes });
    onTestFinished(() => broker.close());
    await expect(broker.change([useStoreFeature(FEATURE)])).rejects.toThrow('Upgrade that node');
    await broker.checkpoint();
    expect(await checkpointFormat(journal)).toBe(STORE_FORMAT);
  });
});

describe('a feature that needs new records, in a cluster', () => {
  /** A cluster that began before the feature existed. */
  async function startCluster() {
    STORE_FEATURES.delete(FEATURE);
    const cluster = new MemoryCluster({ partitions: 3 });
    onTestFinished(() => cluster.stop());
    const leader = await cluster.join();
    STORE_FEATURES.set(FEATURE, FORMAT);
    return { cluster, leader };
  }

  const lacking =
    (feature: string, announce: (about: MemberAbout) => MemberAbout) =>
    (about: MemberAbout): MemberAbout => ({
      ...about,
      features: String(announce(about)['features']).replace(feature, ''),
    });

  it.each([
    ['a follower', 1, 0],
    ["the controller's leader", 0, 1],
  ])('is refused, with the node to upgrade, while %s lacks it', async (_title, older, asked) => {
    const { cluster, leader } = await startCluster();
    const nodes = [leader, await cluster.join()] as const;
    const [olderNode, { broker }] = [nodes[older as 0 | 1], nodes[asked as 0 | 1]];
    const { announce } = olderNode;
    olderNode.announce = (about) => ({ ...lacking(FEATURE, announce)(about), host: 'old-host' });
    const record = () => recordFeatures({ leaseMs: 4, clusterClock: base.clock }, broker, featureChanges);
    await expect(record()).rejects.toThrow(
      `Cannot use ${FEATURE} until every node of the cluster supports it. Node ${olderNode.id} on old-host runs an older`,
    );
    expect(featuresInUse(broker.registry)).not.toContain(FEATURE);

    const recording = record();
    olderNode.announce = announce;
    await recording;
    for (const node of nodes) expect(featuresInUse(node.broker.registry)).toContain(FEATURE);
  });

  it.each(['crash', 'stop'] as const)(
    "is recorded by the next leader after a %s of the controller's leader between its two checkpoints",
    async (ending) => {
      const { cluster, leader } = await startCluster();
      const successor = await cluster.join();
      const { broker } = await cluster.join('gateway');
      const channel = channelName('jobs');
      await broker.change([{ do: 'create-queue', channel, at: 'home' }]);
      await broker.send([{ channel, body: Buffer.from('kept') }], { form: 'send' });
      const written = vi.spyOn(WatchedJournal.prototype, 'writeCheckpoint');
      onTestFinished(() => written.mockRestore());
      let ended: unknown;
      written.mockImplementationOnce(async function (this: WatchedJournal, ...checkpoint) {
        await this.memory.writeCheckpoint(...checkpoint);
        ended = Promise.resolve(leader[ending]()).then(() => successor.leadController());
      });

      await recordFeatures({ leaseMs: 400, clusterClock: base.clock }, broker, featureChanges);
      expect(ended).toBeDefined();
      await ended;
      expect(featuresInUse(broker.registry)).toContain(FEATURE);
      expect(await broker.peek(channel, 10)).toHaveLength(1);
    },
  );

  it('lets no node serve under a leader that is older than the previous release', async () => {
    const { cluster, leader } = await startCluster();
    const { announce } = leader;
    leader.announce = lacking('site.unwanted', announce);
    const joining = cluster.join('gateway');
    await vi.waitUntil(() => cluster.nodes[1]?.broker.registry.count(STORE_FEATURE_KIND));
    await cluster.arrived();
    expect(cluster.nodes[1]?.node.access.isCurrent).toBe(false);
    leader.announce = announce;
    await joining;
  });

  it.each([FEATURE, 'site.unwanted'])(
    'keeps the catalog from a node without %s that joins later, until it is upgraded',
    async (lacked) => {
      const { cluster, leader } = await startCluster();
      await leader.broker.change([useStoreFeature(FEATURE)]);
      const joining = cluster.join('gateway');
      const late = cluster.nodes[1] as (typeof cluster.nodes)[number];
      const { announce } = late;
      late.announce = lacking(lacked, announce);
      await cluster.arrived();
      expect(late.node.access.isCurrent).toBe(false);
      late.announce = announce;
      await joining;
    },
  );
});
