import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { InstanceParts } from '../../../src/app/instance.ts';
import { createInstance, type RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import type { LogFields } from '../../../src/base/log.ts';
import type { ClusterStatus } from '../../../src/ops/cluster-status.ts';
import {
  BAD,
  GOOD,
  isWellFormed,
  ODD,
  PLAIN,
  quick,
  sampleOf,
  useSurroundings,
  WITNESS,
  type Values,
} from '../../support/broker/bad-configurations.ts';
import { runCli } from '../../support/broker/cli.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { nameOfCluster, removeCluster } from '../../support/cluster/test-cluster.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { watchedLog } from '../../support/harness/internal-errors.ts';
import { sampled, SCALE, seedOr } from '../../support/harness/switches.ts';

const SEED = seedOr(1);
const PATIENTLY = { timeout: 120_000 };
const around = useSurroundings();
let nats: NatsServers;
let clusters = 0;

/** A node in this process. With one partition, a standby's `start` resolves only when it leads, so readiness is asked on its port. */
class Node {
  /** Its warnings and errors. */
  readonly lines: string[] = [];
  /** Resolves with the reason if it exits before it has reported ready. */
  readonly refusal: Promise<string | undefined>;
  /** Set if it has failed, or has asked to join again. */
  failure: string | undefined;
  readonly #instance: ReturnType<typeof createInstance>;
  #api = '';
  #hasStarted = false;

  constructor(values: Values, more: Partial<InstanceParts>) {
    const keep = (message: string, fields?: LogFields): void =>
      void this.lines.push(`${message} ${JSON.stringify(fields)}`);
    const hasPort = Promise.withResolvers<undefined>();
    const open = (address: string | undefined): void => {
      if (address === undefined) return;
      this.#api = `http://${address}`;
      hasPort.resolve(undefined);
    };
    const info = (message: string, fields?: LogFields): void => {
      if (message === 'standby') open((fields?.['addresses'] as Record<string, string>)['api']);
    };
    const log = watchedLog({ info, warn: keep, error: keep });
    const config = around.configOf(values);
    this.#instance = createInstance({ config, clock: new SystemClock(), ids: new SystemIds(), log, ...more });
    void this.#instance
      .start()
      .then((running) => {
        this.#hasStarted = true;
        open(`127.0.0.1:${running.address('api').port}`);
        return running.ended;
      })
      .catch((error: unknown) => (error as Error).message)
      .then((reason) => {
        this.failure = reason;
        hasPort.resolve(undefined);
      });
    this.refusal = hasPort.promise.then(async () => {
      while (this.failure === undefined && (await this.ask('/ready'))?.status !== 200) await setTimeout(10);
      return this.failure;
    });
  }

  /** Undefined while the port is closed. */
  ask(path: string, request: RequestInit = {}): Promise<Response | undefined> {
    return fetch(this.#api + path, request).catch(() => undefined);
  }

  async status(): Promise<ClusterStatus | undefined> {
    const response = await this.ask('/api/v1/cluster');
    return response?.ok === true ? ((await response.json()) as ClusterStatus) : undefined;
  }

  /** Whether it leads the controller, and has applied its declarations. */
  async leads(): Promise<boolean> {
    if (!this.#hasStarted || (await this.status())?.leaseLeftMs === undefined) return false;
    return (await this.ask('/api/v1/resources?kind=route'))?.ok === true;
  }

  cli(...args: readonly string[]): ReturnType<typeof runCli> {
    const port = Number(new URL(this.#api).port);
    return runCli({ address: (name) => ({ name, host: '127.0.0.1', port }) } as RunningBroker, args);
  }

  async stop(): Promise<void> {
    // A node that has refused its configuration has stopped itself.
    if (this.#hasStarted || this.failure === undefined) await this.#instance.stop(2_000);
  }
}

/** A new cluster without nodes. Its leases are long, so that a slow machine does not move a partition. */
function newCluster(partitions: number) {
  const id = String(++clusters);
  const nodes: Node[] = [];
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
    await removeCluster(id, nats.url);
  });
  const place = {
    'store.engine': 'nats',
    'nats.url': nats.url,
    'nats.name': nameOfCluster(id),
    'nats.replicas': 1,
    'nats.partitions': partitions,
    'nats.leaseMs': 20_000,
  };
  const start = (values: Values, more: Partial<InstanceParts> = {}): Node => {
    nodes.push(new Node({ ...values, ...place }, more));
    return nodes.at(-1)!;
  };
  const ready = async (values: Values, more: Partial<InstanceParts> = {}): Promise<Node> => {
    const node = start(values, more);
    expect(await node.refusal).toBeUndefined();
    return node;
  };
  return { place, start, ready };
}

async function leaderAmong(...nodes: readonly Node[]): Promise<Node> {
  for (;;) {
    for (const node of nodes) {
      expect(node.failure).toBeUndefined();
      if (await node.leads()) return node;
    }
    await setTimeout(10);
  }
}

async function expectUntouched(leader: Node): Promise<void> {
  expect(await (await leader.ask('/api/v1/aliases'))?.text()).not.toContain(WITNESS.alias);
  expect(await leader.status()).not.toHaveProperty('skippedDeclarations');
}

/** Does what a client could: deletes the AMQP queue, and declares it again with these arguments. */
async function replaceQueue(node: Node, name: string, args?: object): Promise<void> {
  expect(await node.cli('resources', 'delete', 'amqp-queue', name, '--yes')).toMatchObject({ code: 0 });
  if (args === undefined) return;
  const request = { method: 'POST', headers: { 'content-type': 'application/json' } };
  const created = await node.ask('/api/v1/resources/amqp-queue', {
    ...request,
    body: JSON.stringify({ name, arguments: args }),
  });
  expect(created?.status).toBe(201);
}

describe.skipIf(natsMissing !== undefined)('a bad configuration', PATIENTLY, () => {
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());

  /** The extended suite runs each case with one of the two layouts, and the seed says which. */
  const withLayouts = <T>(cases: readonly T[], count: number) =>
    sampleOf(cases, count, SEED).map((one, i) => ({ ...one, partitions: (i + SEED) % 2 === 0 ? 1 : 3 }));

  const bad = BAD.filter(({ values }) => isWellFormed(values));
  it.each(withLayouts(bad, SCALE >= 1 ? bad.length : sampled(20)))(
    `stops only the nodes that have it (seed ${SEED}): $title, $partitions partition(s)`,
    async ({ values, partitions }) => {
      const cluster = newCluster(partitions);
      const good = quick(GOOD);
      const first = await cluster.ready(good);
      const others = await Promise.all([cluster.ready(good), cluster.ready(good)]);
      const file = around.fileOf({ ...quick(values), ...cluster.place });
      // It exits with 1 while a partition is moving to a new node.
      const { code, error } = await vi.waitUntil(async () => {
        const result = await others[0].cli('config', '--config', file, '--against-broker');
        return result.code !== 1 && result;
      }, PATIENTLY);
      // The nodes get their values without a file, so their refusals name none.
      const [, reason = ''] = /^polymq: (?!warning: )(?:config-\d+\.json: )?(.+)/m.exec(error) ?? [];
      expect([code, reason === '']).toEqual([2, false]);
      const refused = async (count: number): Promise<void> => {
        const nodes = Array.from({ length: count }, () => cluster.start(quick(values)));
        for (const node of nodes) expect(await node.refusal).toContain(reason);
      };

      // On one node.
      await refused(1);
      await expectUntouched(first);
      // On a minority, while the controller changes its leader.
      await Promise.all([refused(2), first.stop()]);
      await expectUntouched(await leaderAmong(...others));
      // On all, which start together.
      await Promise.all(others.map((node) => node.stop()));
      await refused(3);
      await expectUntouched(await cluster.ready(good));
    },
  );

  it('is told by polymq config why it could not join', async () => {
    const cluster = newCluster(3);
    const first = await cluster.ready(PLAIN);
    const check = (values: Values): ReturnType<typeof runCli> => {
      const file = around.fileOf({ ...PLAIN, ...cluster.place, ...values });
      return vi.waitUntil(async () => {
        const result = await first.cli('config', '--config', file, '--against-broker');
        return result.code !== 1 && result;
      }, PATIENTLY);
    };
    const outcome = (code: number, text: string): object => ({
      code,
      error: expect.stringContaining(text) as string,
    });
    const one = { 'nats.partitions': 1 };
    const refused = new Node({ ...PLAIN, ...cluster.place, ...one }, {});
    expect(await check(one)).toMatchObject(outcome(2, (await refused.refusal) ?? 'a refusal'));
    expect(await check({ 'nats.partitions': 2 })).toMatchObject({ code: 0, error: 'Plan: no changes.\n' });

    const other = { 'nats.name': 'mistyped' };
    expect(await check(other)).toMatchObject(outcome(0, 'would begin an empty one'));
    expect(await check({ ...other, 'nats.requireExisting': true })).toMatchObject(
      outcome(2, 'NATS_REQUIRE_EXISTING'),
    );
    expect(await check({ 'nats.url': `tls://${nats.url}` })).toMatchObject(outcome(2, 'TLS'));

    const unreachable = { 'nats.url': `127.0.0.1:${await freePort()}` };
    expect(await check(unreachable)).toMatchObject(outcome(0, 'were not checked'));
    expect(await check({ ...unreachable, ...one })).toMatchObject(outcome(2, 'cannot be lowered to 1'));
  });

  const odd = ODD.filter(({ values }) =>
    isWellFormed({ ...PLAIN, ...values, 'store.engine': 'nats' }),
  ).flatMap((one) => [
    { ...one, base: quick(GOOD), what: 'with' },
    { ...one, base: quick(PLAIN), what: 'without' },
  ]);
  it.each(withLayouts(odd, sampled(40)))(
    `is refused, or its node can lead (seed ${SEED}): $title, $what declarations, $partitions partition(s)`,
    async ({ values, base, partitions }) => {
      const cluster = newCluster(partitions);
      const first = await cluster.ready(quick(GOOD));
      const node = cluster.start({ ...base, ...values });
      if ((await node.refusal) !== undefined) return expectUntouched(await leaderAmong(first));
      await first.stop();
      expect(await (await leaderAmong(node)).status()).not.toHaveProperty('skippedDeclarations');
    },
  );

  describe.each([1, 3])('with %i partition(s)', (partitions) => {
    const AMQP = {
      host: '127.0.0.1',
      'api.port': 0,
      'connectors.amqp.enable': true,
      'connectors.amqp.port': 0,
      'connectors.amqp.tlsPort': 0,
    };
    const DECLARED = { ...AMQP, 'connectors.amqp.queues': ['orders', 'emails'] };
    const PLACE = 'connectors.amqp.queues[0] (orders)';
    const LIMITED = { 'x-max-length': 5 };

    it('is refused on an empty cluster, which then starts with a good one', async () => {
      const cluster = newCluster(partitions);
      const values = { ...AMQP, aliases: [WITNESS], 'connectors.amqp.queues': ['amq.mine'] };
      expect(await cluster.start(values).refusal).toContain('connectors.amqp.queues[0] (amq.mine): ');
      await expectUntouched(
        await leaderAmong(...(await Promise.all([cluster.ready(DECLARED), cluster.ready(DECLARED)]))),
      );
    });

    it('that a client has caused is skipped and named, until the conflict ends', async () => {
      const cluster = newCluster(partitions);
      const first = await cluster.ready(DECLARED);
      const others = await Promise.all([cluster.ready(DECLARED), cluster.ready(DECLARED)]);
      await replaceQueue(first, 'orders', LIMITED);
      await replaceQueue(first, 'emails');
      await first.stop();
      const leader = await leaderAmong(...others);
      const skipped = {
        count: 1,
        declarations: [{ place: PLACE, reason: expect.stringContaining('x-max-length') as string }],
      };
      for (const node of others) {
        await expect.poll(() => node.status()).toMatchObject({ skippedDeclarations: skipped });
        expect((await node.cli('cluster', 'status')).out).toContain(
          `- ${PLACE}: arguments.x-max-length can be changed only by`,
        );
      }
      expect((await leader.cli('problems')).out).toContain('needs-replacement');
      const metrics = async (): Promise<string | undefined> => (await leader.ask('/metrics'))?.text();
      expect(await metrics()).toContain(`polymq_cluster_declaration_skipped{declaration="${PLACE}"} 1`);
      expect(leader.lines.filter((line) => line.startsWith('Skipped a declaration'))).toEqual([
        expect.stringContaining(PLACE),
      ]);
      await expect
        .poll(async () => (await leader.cli('resources', 'get', 'amqp-queue', 'emails')).code)
        .toBe(0);

      await replaceQueue(leader, 'orders');
      for (const node of others)
        await expect.poll(() => node.status(), { timeout: 60_000 }).not.toHaveProperty('skippedDeclarations');
      expect(await metrics()).not.toContain('polymq_cluster_declaration_skipped{');
      expect((await leader.cli('resources', 'get', 'amqp-queue', 'orders')).code).toBe(0);
      expect(others.map(({ failure }) => failure)).toEqual([undefined, undefined]);
    });

    it('that a client has caused keeps out no node, whatever its configuration', async () => {
      const cluster = newCluster(partitions);
      const newer = { ...DECLARED, 'connectors.amqp.exchanges': ['events'] };
      const first = await cluster.ready(DECLARED);
      await replaceQueue(first, 'orders', LIMITED);
      await (await cluster.ready({ ...DECLARED, 'connectors.amqp.channelMax': 10 })).stop();
      const second = await cluster.ready(newer);
      await expect
        .poll(async () => (await first.cli('resources', 'get', 'amqp-exchange', 'events')).code)
        .toBe(0);
      // All nodes restart.
      await Promise.all([first.stop(), second.stop()]);
      const restarted = await leaderAmong(await cluster.ready(newer));
      await expect.poll(() => restarted.status()).toMatchObject({ skippedDeclarations: { count: 1 } });
    });

    it('with a change that the protocol forbids stops no node, and is named', async () => {
      const cluster = newCluster(partitions);
      const first = await cluster.ready(DECLARED);
      const queues = [{ name: 'orders', arguments: LIMITED }, 'emails'];
      const second = await cluster.ready({ ...DECLARED, 'connectors.amqp.queues': queues });
      await expect.poll(async () => (await first.cli('problems')).out).toContain('needs-replacement');
      await first.stop();
      await leaderAmong(second);
      await expect
        .poll(() => second.status())
        .toMatchObject({ skippedDeclarations: { declarations: [{ place: PLACE }] } });
    });

    it('without the users of the store is refused', async () => {
      const cluster = newCluster(partitions);
      const users = [{ name: 'root', password: 'long-enough', admin: true }];
      const first = await cluster.ready({
        ...AMQP,
        'authentication.enable': true,
        'authentication.users': users,
      });
      expect(await first.cli('users', 'add', 'ann', '--token', 'root~long-enough')).toMatchObject({
        code: 0,
      });
      expect(await cluster.start(AMQP).refusal).toContain('The store has users');
    });

    it('that is skipped is named only to administrators', async () => {
      const cluster = newCluster(partitions);
      const users = [
        { name: 'root', password: 'long-enough', admin: true },
        { name: 'ann', password: 'long-enough', read: ['jobs'] },
      ];
      const values = { ...DECLARED, 'authentication.enable': true, 'authentication.users': users };
      const first = await cluster.ready(values);
      const second = await cluster.ready({
        ...values,
        'connectors.amqp.queues': [{ name: 'orders', arguments: LIMITED }],
      });
      await first.stop();
      const skippedFor = async (user: string): Promise<unknown> => {
        const response = await second.ask('/api/v1/cluster', {
          headers: { authorization: `Bearer ${user}~long-enough` },
        });
        return ((await response?.json()) as ClusterStatus | undefined)?.skippedDeclarations;
      };
      const declarations = [{ place: PLACE }];
      await expect.poll(() => skippedFor('root')).toMatchObject({ count: 1, declarations });
      expect(await skippedFor('ann')).toMatchObject({ count: 1, declarations: [] });
    });

    it("with MQTT's port taken is refused, although only the leader serves MQTT", async () => {
      const cluster = newCluster(partitions);
      await cluster.ready(PLAIN);
      const taken = { ...PLAIN, 'connectors.mqtt.port': around.target().split(':')[1] };
      expect(await cluster.start(taken).refusal).toContain('EADDRINUSE');
    });
  });

  it('waits for the end of a transient queue of its name, and keeps out no node', async () => {
    const cluster = newCluster(3);
    const first = await cluster.ready({
      ...PLAIN,
      'connectors.amqp.queues': [{ name: 'orders', durable: false }],
    });
    const durable = { ...PLAIN, 'connectors.amqp.queues': ['orders'] };
    await expect
      .poll(async () => (await first.status())?.partitions?.every(({ owner }) => owner !== undefined))
      .toBe(true);
    await (await cluster.ready(durable)).stop();
    await first.stop();
    const restarted = await cluster.ready(durable);
    await expectUntouched(restarted);
    const queue = await restarted.cli('resources', 'get', 'amqp-queue', 'orders', '--json');
    expect(JSON.parse(queue.out)).toMatchObject({ definition: { durable: true } });
  });
});
