import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../src/app/start.ts';
import { ManualClock } from '../../src/base/clock.ts';
import type { Broker } from '../../src/core/broker-api.ts';
import { channelName } from '../../src/core/channel-name.ts';
import { MemoryJournal } from '../../src/journal/memory/memory-journal.ts';
import { QUEUES_WITH_ALERT_SERIES_MAX } from '../../src/ops/queue-metrics.ts';
import { createStandbyMetrics } from '../../src/ops/standby-metrics.ts';
import { autoCreate, commit, wireOf } from '../clients/kafka/kafka-server.ts';
import {
  byQueue,
  DASHBOARD_QUERIES,
  RULES,
  seriesOf,
  type Series,
} from '../support/deploy-files/monitoring.ts';
import { runCli } from '../support/broker/cli.ts';
import { startServer, urlOf, type ServerOptions } from '../support/broker/server.ts';
import { TestAuthority } from '../support/harness/certificates.ts';

const HOUR_MS = 3_600_000;
const [orders, dead] = [channelName('orders'), channelName('dead')];

afterEach(() => void vi.restoreAllMocks());

async function start(options: ServerOptions = {}): Promise<RunningBroker> {
  const config = { testApi: { enable: true } };
  const running = await startServer({ connectors: [], journal: new MemoryJournal(), config, ...options });
  onTestFinished(() => running.stop(0));
  return running;
}

const scrape = async (running: RunningBroker): Promise<string> =>
  (await fetch(`${urlOf(running, 'api')}/metrics`)).text();

const send = (broker: Broker, ...names: string[]): Promise<unknown> =>
  broker.send(
    names.map((name) => ({ channel: channelName(name), body: Buffer.from('x') })),
    { form: 'send', createMissing: true },
  );

async function createQueues(broker: Broker, count: number): Promise<void> {
  const names = Array.from({ length: count }, (_, i) => `q${i}`);
  for (let first = 0; first < count; first += 500) await send(broker, ...names.slice(first, first + 500));
}

function valueOf(text: string, metric: string, event?: string): number | undefined {
  return seriesOf(text).find(({ name, labels }) => name === `polymq_${metric}` && labels['event'] === event)
    ?.value;
}

/** Makes each read of a queue's stats take 20 microseconds, whatever the machine's speed, and calls `looked` first. */
function onQueueStats(broker: Broker, looked: (name: string) => void): void {
  let now = performance.now();
  vi.spyOn(performance, 'now').mockImplementation(() => now);
  const queueStats = broker.queueStats.bind(broker);
  vi.spyOn(broker, 'queueStats').mockImplementation((name, withActivity) => {
    now += 0.02;
    looked(name);
    return queueStats(name, withActivity);
  });
}

describe('metrics for alerts', { timeout: 120_000 }, () => {
  it('shows the age of the oldest message until it is acknowledged, and how long nobody has received', async () => {
    const running = await start();
    const { broker, testApi } = running;
    const hours = async (metric: string): Promise<number> =>
      Math.round((byQueue(await scrape(running), metric)['orders'] ?? NaN) / 3600);
    await send(broker, 'orders');
    await testApi?.advance({ advanceMs: 2 * HOUR_MS });
    await send(broker, 'orders');
    await testApi?.advance({ advanceMs: HOUR_MS });
    expect([await hours('queue_oldest_message_age_seconds'), await hours('queue_idle_seconds')]).toEqual([
      3, 3,
    ]);

    const dispatchMode = { kind: 'lease', leaseMs: HOUR_MS } as const;
    const tokens = await broker.receive({ channel: orders, max: 1, waitMs: 0, dispatchMode });
    expect([await hours('queue_oldest_message_age_seconds'), await hours('queue_idle_seconds')]).toEqual([
      3, 0,
    ]);
    await broker.settle({ tokens, settlement: { kind: 'ack' } });
    expect(await hours('queue_oldest_message_age_seconds')).toBe(1);
    await broker.purge(orders, { ready: true, delayed: true, inFlight: true });
    expect(byQueue(await scrape(running), 'queue_oldest_message_age_seconds')).toEqual({ orders: 0 });
  });

  it('counts the dead letters of each queue from zero', async () => {
    const running = await start();
    const { broker, testApi } = running;
    const deadLetter = { target: { channel: dead }, reasons: ['expired'] } as const;
    await broker.change([
      { do: 'create-queue', channel: dead },
      { do: 'create-queue', channel: orders, settings: { deadLetter } },
    ]);
    expect(byQueue(await scrape(running), 'queue_dead_letters_total')).toEqual({ orders: 0, dead: 0 });
    await broker.send([{ channel: orders, body: Buffer.from('x'), policy: { expirationMs: HOUR_MS } }], {
      form: 'send',
    });
    await testApi?.advance({ advanceMs: 2 * HOUR_MS });
    expect(byQueue(await scrape(running), 'queue_dead_letters_total')).toEqual({ orders: 1, dead: 0 });
  });

  it('tells a disk alarm, a memory alarm and a failed store apart', async () => {
    const alarms = async (running: RunningBroker): Promise<unknown> => {
      const text = await scrape(running);
      return ['disk_alarm', 'memory_alarm', 'store_unavailable'].map((metric) => valueOf(text, metric));
    };
    const journal = new MemoryJournal();
    const running = await start({ journal, limits: { memoryBytesMax: 100_000 } });
    expect(await alarms(running)).toEqual([0, 0, 0]);
    journal.faults.lowSpace = true;
    expect(await alarms(running)).toEqual([1, 0, 0]);
    journal.faults.lowSpace = false;
    await createQueues(running.broker, 100);
    expect(await alarms(running)).toEqual([0, 1, 0]);
    journal.faults.broken = true;
    expect(await alarms(running)).toEqual([0, 1, 1]);
    journal.faults.broken = false;
  });
});

describe('a scrape of many queues', { timeout: 120_000 }, () => {
  const QUEUES = 2.5 * QUEUES_WITH_ALERT_SERIES_MAX;
  // The history also reads every queue, every five seconds. With a clock that stands still, only the scrape does.
  const startWithoutSampling = (): Promise<RunningBroker> => start({ clock: new ManualClock() });

  it('yields to the event loop, covers every queue, and keeps the oldest', async () => {
    const running = await startWithoutSampling();
    const { broker, testApi } = running;
    await send(broker, 'zzz');
    await testApi?.advance({ advanceMs: HOUR_MS });
    await createQueues(broker, QUEUES);
    const sorted = vi.spyOn(broker, 'queues');
    let [inTurn, mostInTurn] = [0, 0];
    onQueueStats(broker, () => {
      if (inTurn++ === 0) setImmediate(() => (inTurn = 0));
      mostInTurn = Math.max(mostInTurn, inTurn);
    });
    const text = await scrape(running);
    expect(mostInTurn).toBeLessThan(QUEUES / 4);
    expect(sorted).not.toHaveBeenCalled();
    expect(valueOf(text, 'queues')).toBe(QUEUES + 1);
    const ages = byQueue(text, 'queue_oldest_message_age_seconds');
    expect(Object.keys(ages)).toHaveLength(QUEUES_WITH_ALERT_SERIES_MAX);
    expect(ages['zzz']).toBeGreaterThanOrEqual(3600);
  });

  it('counts no event twice when queues are deleted meanwhile', async () => {
    const running = await startWithoutSampling();
    const { broker } = running;
    await createQueues(broker, QUEUES);
    const sent = async (): Promise<unknown> => valueOf(await scrape(running), 'message_events_total', 'sent');
    expect(await sent()).toBe(QUEUES);
    // The first is deleted after the scan has counted it, and the second before.
    for (const victim of ['q0', `q${QUEUES - 1}`]) {
      let deleted: Promise<unknown> | undefined;
      onQueueStats(broker, (name) => {
        if (name === 'q1')
          deleted ??= Promise.resolve().then(() =>
            broker.change([{ do: 'delete-queue', channel: channelName(victim) }]),
          );
      });
      expect(await sent()).toBe(QUEUES);
      vi.restoreAllMocks();
      await deleted;
      expect(await sent()).toBe(QUEUES);
    }
  });
});

describe('the alert rules and the Grafana dashboard', { timeout: 120_000 }, () => {
  it('use only metrics, labels and label values that a broker exports', async () => {
    const { certificate, key } = await (await TestAuthority.create()).server();
    const running = await start({
      connectors: ['amqp', 'kafka'],
      config: {
        testApi: { enable: true },
        routes: [{ from: 'a', to: 'b' }],
        quotas: { storage: [{ name: 'shop', channels: ['orders'], bytes: 1_000_000 }] },
        security: { certData: certificate, keyData: key, allowPlain: true },
      },
    });
    await send(running.broker, 'orders');
    // A pause, a drop and the problem that it is give their metrics a series.
    const settings = { maxLength: 1, overflow: 'drop-head', pausedAt: 1 } as const;
    await running.broker.change([{ do: 'create-queue', channel: channelName('full'), settings }]);
    await send(running.broker, 'full', 'full');
    await running.testApi!.advance({ advanceMs: 11_000 });
    const wire = await wireOf(running);
    await autoCreate(wire, 'clicks');
    await commit(wire, 'counter', 'clicks', [0]);
    await runCli(running, ['pause', 'kafka-group', 'counter']);
    const partition = { partition: 0, channels: 1, owner: 'a', followers: [{ id: 'a', lag: 0 }] };
    const declarations = [{ place: 'routes[0] (a)', reason: 'It failed' }];
    const skippedDeclarations = { node: 'a', count: 1, declarations };
    const health = { canLoseHost: 'yes', reasons: [], servers: [] };
    const clusterNode = createStandbyMetrics({
      cluster: () => ({ node: 'a', members: [], partitions: [partition], health, skippedDeclarations }),
      forwarded: () => ({ open: 0, total: 0, refused: 0 }),
      threadConnections: () => [],
      version: '1',
    });
    onTestFinished(() => clusterNode.stop());
    // Prometheus adds `up` and these two labels.
    const exported: Series[] = seriesOf(`${await scrape(running)}${await clusterNode.render()}up 1\n`).map(
      (series) => ({
        ...series,
        labels: { ...series.labels, job: 'polymq', instance: 'a' },
      }),
    );

    const uses = [
      ...RULES.map(({ expr, annotations }) => ({
        expr,
        text: annotations.summary + annotations.description,
      })),
      ...DASHBOARD_QUERIES.map(({ expr, legend }) => ({ expr, text: legend })),
    ];
    for (const { expr, text } of uses) {
      const grouping = [...expr.matchAll(/\bby \((.*?)\)/g)].flatMap(([, names = '']) => names.split(', '));
      const shown = [...text.matchAll(/\{\{(?: \$labels\.)?(\w+) ?\}\}/g)].map(([, label = '']) => label);
      const selectors = [...expr.matchAll(/\b(polymq_\w+|up)\b(?:\{(.*?)\})?/g)];
      expect(selectors.length, expr).toBeGreaterThan(0);
      if (grouping.length > 0) expect(grouping, expr).toEqual(expect.arrayContaining(shown));
      for (const [selector, metric, matchers = ''] of selectors) {
        const conditions = [...matchers.matchAll(/(\w+)(=~|!~|!=|=)"(.*?)"/g)];
        const isExported = exported.some(
          ({ name, labels }) =>
            name === metric &&
            [...grouping, ...shown].every((label) => label in labels) &&
            conditions.every(([, label = '', operator, value]) =>
              operator === '=' ? labels[label] === value : label in labels,
            ),
        );
        expect(isExported, `${selector} in ${expr}`).toBe(true);
      }
    }
  });
});
