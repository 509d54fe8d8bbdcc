// A cluster on NATS's own chart, under traffic. Each test goes on from the one before.
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { codeOf } from '../../manual/blocks.ts';
import { Ledger } from './support/ledger.ts';
import { Namespace } from './support/namespace.ts';
import { OPEN, previousChart, Release, SMALL } from './support/release.ts';
import { eventually, PROJECT, TARGET } from './support/target.ts';

const { natsChart, natsImage, previousImage } = TARGET;
const VALUES = {
  ...parse(codeOf('docs/kubernetes.md', 'nats-0.nats-headless')[0]!),
  ...OPEN,
  config: { log: { level: 'info' } },
};

describe.skipIf(natsChart === undefined)('a cluster on your own NATS', () => {
  const namespace = new Namespace();
  const release = new Release(namespace);
  const second = new Release(namespace, 'polymq-staging');
  const ledger = new Ledger('traffic');
  const previous = previousImage === undefined ? {} : { chart: previousChart(), image: previousImage };

  async function expectSecondRefused(): Promise<void> {
    await second.deploy({ ...VALUES, cluster: { ...VALUES.cluster, replicas: 1 } }, { waits: false });
    expect(await second.refusal()).toContain(`it belongs to the installation ${release.host}`);
  }

  beforeAll(async () => {
    await namespace.putSecret('polymq-nats', {
      NATS_USER: 'polymq',
      NATS_PASSWORD: 'n4ts',
      ROUTE_PASSWORD: 'r0ute',
    });
    const container = {
      resources: SMALL,
      image: natsImage === undefined ? {} : { fullImageName: natsImage },
    };
    const values = [`--values=${join(PROJECT, 'deploy/helm/nats-values.yaml')}`, '--values=-'];
    await namespace.helm(['install', 'nats', natsChart!, ...values, '--wait'], JSON.stringify({ container }));
    await release.deploy(VALUES, previous);
    const endpoint = await release.endpoint();
    await ledger.send(endpoint);
  });
  afterAll(() => ledger.stop());

  it.skipIf(previousImage === undefined)(
    'is not joined by a second release while it runs the previous one',
    async () => {
      await expectSecondRefused();
      await namespace.helm(['uninstall', second.name, '--wait']);
    },
  );

  it.skipIf(previousImage === undefined)(
    'is upgraded from the previous chart with the same values',
    async () => {
      await release.deploy({}, { flags: ['--reuse-values'] });
      await release.deploy(VALUES);
      expect((await release.pods()).map(({ restarts }) => restarts)).toEqual([0, 0, 0]);
      expect((await namespace.get('poddisruptionbudget/polymq')).status.expectedPods).toBe(3);
    },
  );

  it('has every message, and can lose a host', async () => {
    ledger.receive(await release.endpoint());
    await ledger.expectProgress();
    await eventually('a healthy cluster', () => release.polymq('cluster', 'status', '--check'));
  });

  it('is not joined by a second release, which runs apart under another name', async () => {
    await expectSecondRefused();
    await second.change({ settings: { NATS_NAME: 'staging' } });
    expect(await second.polymq('queues', 'list')).not.toContain('traffic');
    expect(await release.polymq('queues', 'list')).toContain('traffic');
    await ledger.expectProgress();
  });

  it('does not begin empty on new servers when the address of its own is left out', async () => {
    await expect(release.change({ cluster: {} })).rejects.toThrow(
      'This cluster keeps its messages on the NATS servers',
    );
  });

  it("yields its disruption budget to one of the user's", async () => {
    await namespace.kubectl([
      'create',
      'poddisruptionbudget',
      'own',
      '--max-unavailable=1',
      '--selector=app.kubernetes.io/instance=polymq',
    ]);
    await release.change({});
    expect(await namespace.kubectl(['get', 'poddisruptionbudget/polymq', '--ignore-not-found'])).toBe('');
  });
});
