import { DESCRIPTORS, spawnWithExample, startBroker, supportUrl } from './support/brokers.ts';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../src/base/clock.ts';
import { folderWith } from '../support/broker/dev.ts';
import { DRIVERS } from './drivers/index.ts';
import { stompDriver } from './drivers/stomp.ts';
import { openQueue } from './support/clients.ts';

/** The others have released metrics that are reported while they are unused. */
const WITHOUT_IDLE_METRICS = DESCRIPTORS.filter(({ code }) => code.unrecordedKinds === undefined);

/** Every process loads the descriptors and the settings, which include the tables of SQS attributes and AMQP header types, and other protocols' names, definitions and listeners. */
const ALWAYS_LOADED =
  /\/(descriptor|config|schema|aws\/config\/[a-z-]+|rabbitmq-versions|header-types|(topics|entities)\/names|topics\/rights|entities\/definitions|presentation|network\/listeners)\.ts$/;

/** Runs a broker with every connector. `codeOf` lists the files of a connector that the process has loaded. */
async function spawnRecording() {
  const folder = folderWith({ modules: '' });
  const flags = DESCRIPTORS.flatMap(({ switches, partSwitches = [] }) => [...switches, ...partSwitches]).map(
    (key) => key.replace(/\.|(?=[A-Z])/g, '-'),
  );
  const broker = await spawnWithExample({
    folder: join(folder, 'store'),
    args: flags.map((flag) => `--${flag.toLowerCase()}`),
    nodeFlags: ['--import', supportUrl('record-modules.ts')],
    environment: { MODULES_FILE: join(folder, 'modules') },
  });
  onTestFinished(async () => {
    await broker.kill();
  });
  const codeOf = (connector: string): readonly string[] =>
    readFileSync(join(folder, 'modules'), 'utf8')
      .split('\n')
      .filter(
        (url) => url.includes(`/src/connectors/${connector}/`) || url.includes(`/${connector}-connector/`),
      )
      .filter((url) => !ALWAYS_LOADED.test(url));
  return { broker, codeOf };
}

describe('Free when unused', () => {
  it('a process loads each connector, and STOMP, at its first connection', async () => {
    const { broker, codeOf } = await spawnRecording();
    for (const { name } of DESCRIPTORS) expect.soft(codeOf(name), name).toEqual([]);
    for (const { name } of DESCRIPTORS) {
      expect(codeOf(name), name).toEqual([]);
      await openQueue(
        DRIVERS.find(({ connector }) => connector === name)!,
        broker,
      );
      expect(codeOf(name), name).not.toEqual([]);
    }
    expect(codeOf('amqp/stomp')).toEqual([]);
    await openQueue(stompDriver, broker);
    expect(codeOf('amqp/stomp')).toContainEqual(expect.stringMatching(/session\.ts$/));
  });

  it.for(['aws', 'gcp', 'amqp'])(
    'a start loads %s alone if the store has only its resources',
    async (name) => {
      const store = { STORE_ENGINE: 'disk', STORE_PATH: join(folderWith({}), 'store') };
      const first = await startBroker(store);
      await openQueue(
        DRIVERS.find(({ connector }) => connector === name)!,
        first,
      );
      await first.stop(0);
      const loads = DESCRIPTORS.map(({ code }) => vi.spyOn(code, 'load'));
      onTestFinished(() => loads.forEach((load) => load.mockRestore()));
      await startBroker(store);
      expect(DESCRIPTORS.filter((_, i) => loads[i]!.mock.calls.length > 0).map((one) => one.name)).toEqual([
        name,
      ]);
    },
  );

  it('a scrape has the released metrics of connectors that nobody has used', async () => {
    const broker = await startBroker({});
    const text = await (await fetch(`http://127.0.0.1:${broker.address('api').port}/metrics`)).text();
    for (const name of ['kubemq_pubsub_topics 0', 'waiting_receives', 'open_streams', 'returned_messages'])
      expect(text).toContain(name);
  });

  it('time, probes and scrapes do not load a connector without idle metrics', async () => {
    const loads = WITHOUT_IDLE_METRICS.map(({ code }) => vi.spyOn(code, 'load'));
    const clock = new ManualClock();
    const broker = await startBroker({ TEST_API_ENABLE: 'true', TRACE_ENABLE: 'true' }, { clock });
    for (const path of ['/health', '/ready', '/metrics', '/ready']) {
      clock.advance(60_000);
      expect((await fetch(`http://127.0.0.1:${broker.address('api').port}${path}`)).status).toBe(200);
    }
    for (const load of loads) expect(load).not.toHaveBeenCalled();
  });
});
