// One release under traffic. Each test goes on from the one before.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectBackupAndRestore } from './support/backups.ts';
import { Ledger } from './support/ledger.ts';
import { Namespace } from './support/namespace.ts';
import { OPEN, previousChart, Release } from './support/release.ts';
import { TARGET } from './support/target.ts';
import { expectGrowth } from './support/volumes.ts';

const RELEASED_VALUES = {
  config: { connectors: { aws: { queues: [{ name: 'declared' }] } } },
  settings: { CONNECTORS_REST_ENABLE: false },
  service: { type: 'NodePort' },
};
const VALUES = { ...RELEASED_VALUES, ...OPEN };

describe('one node loses no message', () => {
  const release = new Release(new Namespace());
  const ledger = new Ledger('traffic');
  const { previousImage } = TARGET;
  const previous = previousImage === undefined ? {} : { chart: previousChart(), image: previousImage };

  beforeAll(async () => {
    await release.deploy(previousImage === undefined ? VALUES : RELEASED_VALUES, previous);
    await ledger.send(await release.endpoint());
  });
  afterAll(() => ledger.stop());

  it('because an upgrade that would lock its clients out is refused', async () => {
    const pods = await release.pods();
    await expect(release.deploy(RELEASED_VALUES)).rejects.toThrow(
      'set secure.enabled=false to leave it as it is',
    );
    expect(await release.pods()).toEqual(pods);
  });

  it.skipIf(previousImage === undefined)(
    'in an upgrade from the previous chart with secure.enabled=false',
    async () => {
      const service = async () => (await release.namespace.get('service/polymq')).spec;
      const before = await service();
      await release.deploy(VALUES);
      expect(await service()).toEqual(before);
    },
  );

  it('that it has stored before that', async () => {
    ledger.receive(await release.endpoint());
    await ledger.expectProgress();
  });

  it('when a typing error is rolled back', async () => {
    await release.change({ config: { conectors: {} } }, { waits: false });
    expect(await release.refusal()).toContain('conectors');
    await release.rollBack();
    release.values = VALUES;
    await ledger.expectProgress();
  });

  it('when its volume grows, which restarts nothing', async () => {
    const pods = await release.pods();
    await expectGrowth(release, ['data-polymq-0'], '15Gi', { persistence: { size: '15Gi' } });
    await expect(release.change({ persistence: { size: '5Gi' } })).rejects.toThrow('cannot shrink a volume');
    expect(await release.pods()).toEqual(pods);
    await ledger.expectProgress();
  });

  it('in a scheduled backup and its restore into a new installation', async () => {
    await expectBackupAndRestore(release);
    await ledger.expectProgress();
  });
});
