import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import {
  comparableWithAmqp10,
  MODES,
  runAmqp10Traffic,
  recordable,
  RECORDING,
  runTraffic,
  startWithMetrics,
} from './metrics-traffic.ts';

const recorded = JSON.parse(readFileSync(RECORDING, 'utf8'));

describe("RabbitMQ's metrics", { timeout: 60_000 }, () => {
  it.each(MODES)("have RabbitMQ's recorded values: %s", async (mode) => {
    const { port, scrape } = await startWithMetrics(mode);
    await runTraffic(port);
    await expect.poll(async () => recordable(await scrape()), { timeout: 30_000 }).toEqual(recorded[mode]);
  });

  it('count AMQP 1.0 by itself', async () => {
    const { port, scrape } = await startWithMetrics('aggregated');
    await runTraffic(port);
    await runAmqp10Traffic(port);
    await expect
      .poll(async () => recordable(comparableWithAmqp10(await scrape())), { timeout: 30_000 })
      .toEqual(recorded.amqp10);
  });

  it('are served only on request', async () => {
    expect(await (await startWithMetrics('off')).scrape()).toEqual({});
  });

  it('show an alarm', async () => {
    const { scrape } = await startWithMetrics('aggregated', { minFreeBytes: 2 ** 50 });
    await expect.poll(scrape, { timeout: 30_000 }).toMatchObject({
      rabbitmq_alarms_free_disk_space_watermark: 1,
      rabbitmq_alarms_memory_used_watermark: 0,
      rabbitmq_disk_space_available_limit_bytes: 2 ** 50,
    });
  });
});
