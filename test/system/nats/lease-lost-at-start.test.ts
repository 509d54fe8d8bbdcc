import { Kvm } from '@nats-io/kv';
import { connect } from '@nats-io/transport-node';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ClusterRoot } from '../../../src/app/cluster/root.ts';
import { TakeOverFailed } from '../../../src/app/instance.ts';
import { Serving } from '../../../src/app/serving/serving.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import { silentLog } from '../../../src/base/log.ts';
import { memberKey } from '../../../src/cluster/nats/bucket.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { deployedConfig } from '../../support/deploy-files/deployed-settings.ts';

it.skipIf(natsMissing !== undefined)(
  'ends the start of a leader that loses its node lease, although a connector waits without a time limit',
  async () => {
    const nats = await startNats();
    const nc = await connect({ servers: nats.url });
    onTestFinished(() => nc.close().then(() => nats.stop()));
    const config = await deployedConfig({
      POLYMQ_HOST: '127.0.0.1',
      API_PORT: '0',
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: '2',
    });
    const root = new ClusterRoot({ config, clock: new SystemClock(), ids: new SystemIds(), log: silentLog });
    const lead = vi.spyOn(Serving.prototype, 'lead').mockImplementationOnce(async () => {
      const { node, state } = root.placement!;
      await (await new Kvm(nc).open('polymq-cluster')).delete(memberKey(node!));
      await root.ended;
      await state.caughtUp();
    });
    onTestFinished(() => lead.mockRestore());
    await expect(root.start()).rejects.toBeInstanceOf(TakeOverFailed);
    expect(root.phase).toBe('stopped');
  },
);
