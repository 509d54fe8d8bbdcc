import { expect, it, onTestFinished, vi } from 'vitest';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { IndexPages } from '../../../src/core/log/pages/index-pages.ts';
import type { OwnBroker } from '../../../src/core/own-broker.ts';
import { RunSearch } from '../../../src/journal/jetstream/run-search.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { balanced, startForwarded } from '../../support/cluster/test-cluster.ts';
import { TINY_PAGES } from '../../support/core/tiny-pages.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const LOGS = ['a', 'b', 'c'] as ChannelName[];
const EVENTS = 60;

async function append(broker: OwnBroker, from: number, to: number): Promise<void> {
  for (let n = from; n <= to; n++)
    await Promise.all(
      LOGS.map((channel) => broker.append([{ channel, body: Buffer.from(`${channel}${n}`) }])),
    );
}

async function expectWhole(broker: OwnBroker): Promise<void> {
  for (const channel of LOGS) {
    const events = await broker.readLog({ channel, fromSequence: 1, max: 1000 });
    expect(events.map(({ message }) => Buffer.from(message.body).toString())).toEqual(
      Array.from({ length: EVENTS }, (_, i) => `${channel}${i + 1}`),
    );
  }
}

it.skipIf(natsMissing !== undefined)(
  'reads logs with index pages after a change of leaders, and after a restart of the cluster',
  { timeout: 120_000 },
  async () => {
    const nats = await startNats();
    const folder = temporaryFolder();
    onTestFinished(() => nats.stop().finally(() => folder.remove()));
    const config = { host: '127.0.0.1', api: { port: 0 }, nats: { replicas: 1, partitions: 3 } };
    const start = () => startForwarded({ config, limits: TINY_PAGES }, folder.path, nats.url);
    let cluster = await start();
    onTestFinished(() => cluster.stop(0));
    await cluster.broker.change(LOGS.map((channel) => ({ do: 'create-log', channel })));
    await append(cluster.broker, 1, 40);

    await cluster.third.instance.stop();
    await balanced([cluster.leader]);
    await append(cluster.broker, 41, EVENTS);
    await expectWhole(cluster.broker);

    await cluster.stop();
    const pageLoads = vi.spyOn(IndexPages.prototype, 'load');
    const runSearches = vi.spyOn(RunSearch.prototype, 'learn');
    cluster = await start();
    await expectWhole(cluster.broker);
    expect(pageLoads).toHaveBeenCalled();
    expect(runSearches).toHaveBeenCalled();
  },
);
