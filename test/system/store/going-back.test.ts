import { join } from 'node:path';
import { describe, it, onTestFinished } from 'vitest';
import { builtRelease, RELEASE_BEFORE_SHARE_GROUPS } from '../../../scripts/build-release.ts';
import { spawnBroker } from '../../support/broker/process.ts';
import { persistent, RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

/** 0.6.0 does not know that a worker can hold a message of a subscription that it has left. */
const release = builtRelease(RELEASE_BEFORE_SHARE_GROUPS);
const SHARED = '$share/g/jobs';

describe.skipIf(release === undefined)('the message that an unsubscribed MQTT worker holds', () => {
  /** Leaves such a message in a store, and starts 0.6.0 on it. */
  async function goBack() {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const start = async (build = {}) => {
      const environment = { CONNECTORS_MQTT_ENABLE: 'true' };
      const broker = await spawnBroker({ folder: folder.path, environment, ...build });
      onTestFinished(() => broker.kill().then(() => undefined));
      return { broker, worker: await RawMqtt.open(broker.port('mqtt'), persistent('worker')) };
    };
    const { broker, worker } = await start();
    await worker.subscribe(SHARED, { qos: 1 });
    await (await RawMqtt.open(broker.port('mqtt'))).publish('jobs', 'held');
    await worker.expect({ payload: 'held' });
    worker.send({ cmd: 'unsubscribe', messageId: 1, unsubscriptions: [SHARED] });
    await worker.expect({ cmd: 'unsuback' });
    await broker.kill('SIGTERM');
    return { start, ...(await start({ main: join(release!, 'dist/app/main.js') })) };
  }

  it('goes to the next member in 0.6.0', async () => {
    const { broker, worker } = await goBack();
    await worker.subscribe(SHARED, { qos: 1 });
    await (await RawMqtt.open(broker.port('mqtt'))).publish('jobs', 'later');
    await worker.expect({ payload: 'held' });
  });

  it('goes to that worker after another upgrade', async () => {
    const { start, broker } = await goBack();
    await broker.kill('SIGTERM');
    const { worker } = await start();
    await worker.expect({ payload: 'held' });
  });
});
