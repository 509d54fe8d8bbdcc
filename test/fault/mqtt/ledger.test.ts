import { describe, expect, it, onTestFinished } from 'vitest';
import { persistent, RawMqtt } from '../../support/clients/mqtt-wire.js';
import { natsMissing } from '../../support/cluster/nats-server.js';
import { temporaryFolder } from '../../support/harness/folder.js';
import { scaled, scaledTimeout } from '../../support/harness/switches.js';
import { Nodes, type Fault } from '../nodes.js';
import { Device } from './device.js';

const PATIENCE = { timeout: 90_000, interval: 10 };
/** The messages that every device must receive between two faults. */
const PROGRESS = 50;

async function startNodes(natsPartitions: number | undefined): Promise<Nodes> {
  const folder = temporaryFolder();
  const ports = { CONNECTORS_MQTT_PORT: '0', CONNECTORS_MQTT_WS_ENABLE: 'false' };
  const nodes = new Nodes(folder.path, natsPartitions, { CONNECTORS_MQTT_ENABLE: 'true', ...ports });
  onTestFinished(() => nodes.close().finally(() => folder.remove()));
  await nodes.start();
  return nodes;
}

async function expectBalanced(nodes: Nodes, faults: readonly Fault[]): Promise<void> {
  const devices = ([1, 2, 2, 2] as const).map(
    (qos, i) => new Device(`device-${i}-qos-${qos}`, qos, () => nodes.ports('mqtt')),
  );
  const progress = (): Promise<void> => {
    const goals = devices.map(({ received }) => received + PROGRESS);
    return expect
      .poll(() => devices.filter(({ received }, i) => received < goals[i]!).length, PATIENCE)
      .toBe(0);
  };
  try {
    for (const fault of faults) {
      await progress();
      await nodes.suffer(fault, progress);
    }
    await progress();
    for (const device of devices) device.isPublishing = false;
    await expect.poll(() => devices.every(({ isSettled }) => isSettled), PATIENCE).toBe(true);
  } finally {
    await Promise.all(devices.map((device) => device.stop()));
  }
  expect([...devices.flatMap(({ problems }) => problems), ...nodes.internalErrors]).toEqual([]);
}

const repeated = (times: number, ...faults: Fault[]): Fault[] =>
  Array.from({ length: scaled(times) }, () => faults).flat();

describe('the MQTT ledger', { timeout: scaledTimeout(300_000) + 300_000 }, () => {
  it('has every message in order, and those with QoS 2 once, on one node that is killed', async () => {
    await expectBalanced(await startNodes(undefined), repeated(5, 'kill-controller'));
  });

  it.skipIf(natsMissing !== undefined)(
    'balances in a cluster, which also keeps sessions, retained messages and wills',
    async () => {
      const nodes = await startNodes(4);
      // With the port 0, a node that becomes the controller listens on another port than the one that it logged.
      const open = async (node: number, options = {}): Promise<RawMqtt> => {
        const response = await fetch(`http://127.0.0.1:${nodes.ports('api')[node]!}/ready`);
        const { addresses } = (await response.json()) as { addresses: { name: string; port: number }[] };
        return RawMqtt.open(addresses.find(({ name }) => name === 'mqtt')!.port, options);
      };
      const willOf = (topic: string) => ({ topic, payload: Buffer.from('gone'), qos: 1, retain: true });
      const first = await open(1, { ...persistent('moving'), will: willOf('state/first') });
      await first.subscribe('data');
      await (await open(0)).publish('data', 'unanswered');
      const { messageId } = await first.expect({ payload: 'unanswered' });
      const second = await open(2, { ...persistent('moving'), will: willOf('state/second') });
      await first.expect({ cmd: 'disconnect', reasonCode: 0x8e });
      await second.receive({ payload: 'unanswered', messageId, dup: true });
      await second.publish('state/value', 'kept', { retain: true });

      await expectBalanced(nodes, repeated(1, 'kill-controller', 'kill-other'));

      await expect
        .poll(async () => {
          const late = await open(1);
          await late.subscribe('state/#', { qos: 0 });
          return late.rest();
        }, PATIENCE)
        .toMatchObject([{ topic: 'state/first' }, { topic: 'state/second' }, { topic: 'state/value' }]);
      await expect
        .poll(async () => (await open(0, persistent('moving'))).connack, PATIENCE)
        .toMatchObject({ sessionPresent: true });
    },
  );
});
