// A cluster with the chart's NATS servers, under traffic, changed as docs/kubernetes.md says. Each test goes on from the one before.
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { expectBackupAndRestore } from './support/backups.ts';
import { Ledger } from './support/ledger.ts';
import { Namespace } from './support/namespace.ts';
import { OPEN, Release, WITH_NATS } from './support/release.ts';
import { eventually, WAIT_SECONDS } from './support/target.ts';
import { expectGrowth } from './support/volumes.ts';

const VALUES = { ...WITH_NATS, ...OPEN, config: { log: { level: 'info' } } };

describe('a cluster', () => {
  const namespace = new Namespace();
  const release = new Release(namespace);
  const ledger = new Ledger('traffic');
  const healthy = () => eventually('a healthy cluster', () => release.polymq('cluster', 'status', '--check'));
  afterAll(() => ledger.stop());

  it('comes with its NATS servers from one command, and can lose a host', async () => {
    await release.deploy(VALUES);
    await healthy();
    expect(await release.follow('helm test')).toContain('Succeeded');
    const endpoint = await release.endpoint();
    await ledger.send(endpoint);
    ledger.receive(endpoint);
    await ledger.expectProgress();
  });

  it('stops a rollout with a typing error at its first pod, and still replaces an old pod', async () => {
    await release.change({ config: { conectors: {} } }, { waits: false });
    expect(await release.refusal()).toContain('conectors');
    const ready = async () => (await release.pods()).filter(({ isReady }) => isReady);
    const [first, second, third] = await ready();
    expect([second === undefined, third]).toEqual([false, undefined]);

    await namespace.kubectl(['delete', 'pod', first!.name]);
    await eventually('the replacement', async () => (await ready()).length === 2);
    await ledger.expectProgress();
    release.values = VALUES;
    await release.follow('## Upgrade');
    await release.deploy(VALUES);
    const maps = await namespace.kubectl(['get', 'configmaps', '--output=name']);
    expect(maps.match(/polymq-[0-9a-f]{10}/g)).toHaveLength(1);
    await ledger.expectProgress();
  });

  it('scales up and down without replacing a pod', async () => {
    const before = [await release.pods(), await release.pods('polymq-nats')];
    await release.change({ cluster: { ...VALUES.cluster, replicas: 4 } });
    const four = await release.pods();
    expect(four).toEqual(expect.arrayContaining(before[0]!));
    await ledger.expectProgress();
    await release.deploy(VALUES);
    expect(four).toEqual(expect.arrayContaining(await release.pods()));
    expect(await release.pods('polymq-nats')).toEqual(before[1]);
    await ledger.expectProgress();
  });

  it('rolls out without room for an extra pod', async () => {
    const before = (await release.pods()).map(({ uid }) => uid);
    const quota = { apiVersion: 'v1', kind: 'ResourceQuota', metadata: { name: 'full' } };
    await namespace.apply({ ...quota, spec: { hard: { pods: '6' } } });
    onTestFinished(async () => {
      await namespace.kubectl(['delete', 'resourcequota/full']);
    });
    await release.change({ podAnnotations: { changed: 'yes' } });
    expect((await release.pods()).filter(({ uid }) => before.includes(uid))).toEqual([]);
    await ledger.expectProgress();
  });

  it('is drained without an extra flag, one pod of each kind at a time', async () => {
    await healthy();
    const [[broker, otherBroker], [nats, otherNats]] = [
      await release.pods(),
      await release.pods('polymq-nats'),
    ];
    const drain = async (names: readonly string[], seconds: number): Promise<void> => {
      await namespace.kubectl(['label', 'pods', ...names, `drained=${namespace.name}`]);
      const flags = [`--pod-selector=drained=${namespace.name}`, `--timeout=${seconds}s`];
      await namespace.kubectl(['drain', broker!.node, ...flags]);
    };
    try {
      await drain([broker!.name, nats!.name], WAIT_SECONDS);
      await ledger.expectProgress();
      // With one Kubernetes node, the evicted pods have nowhere to go yet.
      if ((await namespace.get('nodes')).items.length === 1)
        await expect(drain([otherBroker!.name, otherNats!.name], 8)).rejects.toThrow(
          'global timeout reached',
        );
    } finally {
      await namespace.kubectl(['uncordon', broker!.node]);
    }
    await release.rolledOut();
    expect((await release.pods()).map(({ uid }) => uid)).toContain(otherBroker!.uid);
    expect((await release.pods('polymq-nats')).map(({ uid }) => uid)).toContain(otherNats!.uid);
    await healthy();
    await ledger.expectProgress();
  });

  it("grows NATS's volumes, for which the servers restart one at a time", async () => {
    const nats = { ...VALUES.cluster.nats, persistence: { size: '15Gi' } };
    const claims = [0, 1, 2].map((server) => `data-polymq-nats-${server}`);
    const brokers = await release.pods();
    await expectGrowth(release, claims, '15Gi', { cluster: { nats } });
    await healthy();
    expect(await release.pods()).toEqual(brokers);
    await ledger.expectProgress();
  });

  it("keeps NATS's limit when that growth is rolled back", async () => {
    const limits = async () => (await release.polymq('cluster', 'status')).match(/(?<=\d MiB +)\d+ MiB/g);
    const grown = await limits();
    expect(grown).toHaveLength(3);
    await release.rollBack();
    await healthy();
    expect(await limits()).toEqual(grown);
    await ledger.expectProgress();
  });

  it('is backed up on a schedule, and restored into a new installation', async () => {
    await expectBackupAndRestore(release);
    await ledger.expectProgress();
  });

  it('keeps its messages when it is secured later', async () => {
    await ledger.stop();
    await ledger.send(await release.endpoint());
    await ledger.stop();
    await release.change({ secure: { enabled: true } }, { waits: false });
    await release.follow('kubectl delete pods');
    await release.rolledOut();
    ledger.receive(await release.securedEndpoint());
    await ledger.expectArrival();
  });
});
