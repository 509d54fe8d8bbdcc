import { expect, it, onTestFinished, vi } from 'vitest';
import {
  comparableWithAmqp10,
  MODES,
  OF_MACHINE,
  recordable,
  RECORDING,
  runAmqp10Traffic,
  runTraffic,
  scrape,
  startWithMetrics,
  type Series,
} from '../../../clients/amqp/metrics-traffic.ts';
import { RABBITMQ_4, rabbitMq4Installed, startRabbitMq } from '../../../clients/amqp/rabbitmq.ts';
import { freePort } from '../../../support/harness/free-port.ts';

const FAMILIES = ['coarse_metrics', 'consumer_count', 'metrics', 'delivery_metrics', 'exchange_metrics'];
const PATHS = {
  aggregated: [''],
  'per-object': ['/per-object'],
  detailed: ['', `/detailed?${FAMILIES.map((name) => `family=queue_${name}`).join('&')}`],
};

const partsOf = (key: string): string[] => key.match(/^\w+|\w+="(?:\\.|[^"\\])*"/g) ?? [];

/** RabbitMQ's value for each of Polymq's series. Labels that only RabbitMQ has, such as a channel's process, are summed over. */
function counterparts(ours: Series, theirs: Series): Series {
  const all = Object.entries(theirs).map(([key, value]) => ({ parts: partsOf(key), value }));
  const entries = Object.entries(ours).map(([key, own]) => {
    const [name, ...labels] = partsOf(key);
    const named = all.filter(({ parts }) => parts[0] === name);
    const hasLabels = labels.every((label) =>
      named.some(({ parts }) => parts.some((part) => part.startsWith(label.replace(/".*/, '')))),
    );
    if (named.length === 0 || !hasLabels) return [key, NaN];
    if (OF_MACHINE.test(key)) return [key, own];
    const same = named.filter(({ parts }) => labels.every((label) => parts.includes(label)));
    return [key, same.reduce((sum, { value }) => sum + value, 0)];
  });
  return Object.fromEntries(entries);
}

it.skipIf(!rabbitMq4Installed)(
  "serves RabbitMQ's names, labels and values under the same traffic",
  { timeout: 600_000 },
  async () => {
    const port = await freePort();
    const rabbit = await startRabbitMq(
      RABBITMQ_4,
      undefined,
      ['rabbitmq_prometheus'],
      ['prometheus.tcp.ip = 127.0.0.1', `prometheus.tcp.port = ${port}`, 'collect_statistics_interval = 500'],
    );
    onTestFinished(() => rabbit.stop(), 120_000);
    await runTraffic(rabbit.port);
    const scrapeRabbit = async (paths: readonly string[]): Promise<Series> =>
      Object.assign(
        {},
        ...(await Promise.all(paths.map((path) => scrape(`http://127.0.0.1:${port}/metrics${path}`)))),
      );

    /** RabbitMQ collects its statistics periodically. */
    const compare = (read: () => Promise<Series>, paths: readonly string[]) =>
      vi.waitFor(
        async () => {
          const ours = await read();
          const theirs = counterparts(ours, await scrapeRabbit(paths));
          expect(ours).toEqual(theirs);
          return recordable(theirs);
        },
        { timeout: 40_000, interval: 500 },
      );

    const recording: Record<string, Series> = {};
    for (const mode of MODES) {
      const polymq = await startWithMetrics(mode);
      await runTraffic(polymq.port);
      recording[mode] = await compare(polymq.scrape, PATHS[mode]);
    }
    const mixed = await startWithMetrics('aggregated');
    await runTraffic(mixed.port);
    for (const { port: amqp } of [rabbit, mixed]) await runAmqp10Traffic(amqp);
    recording['amqp10'] = await compare(async () => comparableWithAmqp10(await mixed.scrape()), ['']);
    await expect(`${JSON.stringify(recording, null, 2)}\n`).toMatchFileSnapshot(RECORDING);

    const full = await startWithMetrics('aggregated', { minFreeBytes: 2 ** 50 });
    rabbit.ctl('set_disk_free_limit', String(2 ** 50));
    const alarms = {
      rabbitmq_alarms_free_disk_space_watermark: 1,
      rabbitmq_alarms_memory_used_watermark: 0,
      rabbitmq_disk_space_available_limit_bytes: 2 ** 50,
    };
    for (const read of [full.scrape, () => scrapeRabbit([''])])
      await expect.poll(read, { timeout: 60_000, interval: 500 }).toMatchObject(alarms);
    rabbit.ctl('set_disk_free_limit', '50MB');
  },
);
