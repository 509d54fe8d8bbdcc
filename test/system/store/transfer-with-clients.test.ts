import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SystemClock } from '../../../src/base/clock.ts';
import { runProgram } from '../../../src/app/cli/program.ts';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import type { RoutingTarget } from '../../../src/core/ports/placement.ts';
import { nameOfCluster, startForwarded } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { AmqpCarried } from '../../support/stored-samples/amqp.ts';
import { AwsCarried } from '../../support/stored-samples/aws.ts';
import type { PortOf } from '../../support/stored-samples/contents.ts';
import { GcpCarried } from '../../support/stored-samples/gcp.ts';
import { NativeCarried } from '../../support/stored-samples/native.ts';

const PARTITIONS = 5;
const on = { enable: true, port: 0 };
const CONFIG: ConfigOverrides = {
  host: '127.0.0.1',
  api: { port: 0 },
  grpc: on,
  rest: { enable: false },
  connectors: { aws: on, gcp: { enable: true }, pubSub: { port: 0 }, amqp: on },
};

async function polymq(...args: string[]): Promise<void> {
  const errors: string[] = [];
  const code = await runProgram(args, {
    environment: {},
    out: () => undefined,
    error: (line) => errors.push(line),
    input: () => Readable.from([]),
    clock: new SystemClock(),
  });
  expect({ code, errors }).toEqual({ code: 0, errors: [] });
}

const portsOf =
  (running: RunningBroker): PortOf =>
  (listener) =>
    running.address(listener).port;

/**
 * One store moves from a single node to a cluster and on to another single node. Clients of all protocols use it in
 * each.
 */
describe.skipIf(natsMissing !== undefined)('a store that is carried to a cluster and back', () => {
  const folder = temporaryFolder();
  const path = (name: string): string => join(folder.path, name);
  const contents = [new AwsCarried(), new GcpCarried(), new AmqpCarried(), new NativeCarried()];
  let nats: NatsServers;
  let place: RunningBroker;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(async () => {
    await nats.stop();
    folder.remove();
  });

  const start = (name: string): Promise<RunningBroker> =>
    startPolymq({ config: { ...CONFIG, store: { engine: 'disk', path: path(name) } } });

  describe('on the first machine', () => {
    beforeAll(async () => {
      place = await start('first');
    });
    afterAll(() => place.stop());
    it.each(contents)('takes what $name has', (one) => one.fill(portsOf(place)));
  });

  describe('in the cluster, through a node that leads nothing', () => {
    const flagsOf = (name: string, partitions: number): string[] => [
      ...['--store-engine', 'nats', '--nats-url', nats.url, '--nats-replicas', '1'],
      ...['--nats-name', nameOfCluster(path(name)), '--nats-partitions', String(partitions)],
    ];
    let cluster: string[];
    let nodes: readonly RunningBroker[];
    beforeAll(async () => {
      cluster = flagsOf('cluster', PARTITIONS);
      await polymq('store', 'export', path('out'), '--store-path', path('first'));
      // Through a cluster of another size.
      await polymq('store', 'import', path('out'), ...flagsOf('other', 3));
      await polymq('store', 'export', path('on'), ...flagsOf('other', 3));
      await polymq('store', 'import', path('on'), ...cluster);
      const config = { ...CONFIG, nats: { replicas: 1, partitions: PARTITIONS } };
      const forwarded = await startForwarded({ config }, path('cluster'), nats.url);
      place = forwarded;
      ({ nodes } = forwarded);
    });
    afterAll(async () => {
      await place.stop();
      await polymq('store', 'export', path('back'), ...cluster);
    });
    it('has channels on both leaders, each in the partition that its connector requires', () => {
      const ledPartitionOf = (target: RoutingTarget): number =>
        nodes.findIndex((node) => node.placement?.owns(target) === true);
      const leadersOf = (prefix: string): ReadonlySet<number> =>
        new Set(place.broker.queues(prefix).map((queue) => ledPartitionOf({ queue })));
      expect(leadersOf('')).toEqual(new Set([1, 2]));
      expect(leadersOf('amqp.')).toEqual(new Set([ledPartitionOf('home')]));
      expect(leadersOf('gcp.sub.')).toEqual(
        new Set(place.broker.logs('gcp.').map((log) => ledPartitionOf({ log }))),
      );
    });
    it.each(contents)('serves what $name had', (one) => one.takeSome(portsOf(place)));
  });

  describe('on the last machine', () => {
    beforeAll(async () => {
      await polymq('store', 'import', path('back'), '--store-path', path('last'));
      place = await start('last');
    });
    afterAll(() => place.stop());
    it.each(contents)('serves the rest of $name', (one) => one.takeRest(portsOf(place)));
  });
});
