import { connect } from 'amqplib';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../../src/app/start.ts';
import { silentLog, type Log } from '../../../../src/base/log.ts';
import { nextTurn } from '../../../../src/base/turn.ts';
import { SHOVEL_LIMITS } from '../../../../src/connectors/amqp/shovels/limits.ts';
import { Shovel } from '../../../../src/connectors/amqp/shovels/shovel.ts';
import { channelName } from '../../../../src/core/channel-name.ts';
import { QueueService } from '../../../../src/core/queue/queue-service.ts';
import { startServer, urlOf } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';

const COUNT = 50;
const EVENTUALLY = { timeout: 30_000, interval: 10 };
const config = {
  connectors: { amqp: { managementEnable: true, managementPort: 0 } },
  testApi: { enable: true },
};
const statsOf = ({ broker }: RunningBroker, queue: string) =>
  broker.queueStats(channelName(`amqp.default.${queue}`));

async function startShovel(server: RunningBroker): Promise<void> {
  const connection = await connect(urlOf(server, 'amqp').replace('http', 'amqp'));
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue('from');
  for (let i = 0; i < COUNT; i++) channel.sendToQueue('from', Buffer.from(String(i)), { persistent: true });
  await channel.waitForConfirms();
  await connection.close();
  const value = { 'src-uri': 'amqp://', 'src-queue': 'from', 'dest-uri': 'amqp://', 'dest-queue': 'to' };
  await fetch(`${urlOf(server, 'amqp-management')}/api/parameters/shovel/%2F/s`, {
    method: 'PUT',
    body: JSON.stringify({ value }),
  });
}

it('repeats no message whose copy is still being written when the broker stops', async () => {
  // As if the write took longer than the shovel would wait for another broker.
  vi.spyOn(SHOVEL_LIMITS, 'stopStepMs', 'get').mockReturnValue(0 as never);
  const folder = temporaryFolder();
  const start = () => startServer({ connectors: ['amqp'], alone: true, folder: folder.path, config });
  const first = await start();
  const send = Reflect.get(QueueService.prototype, 'send');
  const shovelStops = vi.spyOn(Shovel.prototype, 'stop');
  let stopped: Promise<void> | undefined;
  const spy = vi.spyOn(QueueService.prototype, 'send').mockImplementation(async function (
    this: QueueService,
    ...args
  ) {
    const outcomes = await send.apply(this, args);
    if (args[1].form !== 'shovel') return outcomes;
    stopped ??= first.stop(10_000);
    await vi.waitUntil(() => shovelStops.mock.calls.length > 0, EVENTUALLY);
    await nextTurn();
    return outcomes;
  });
  await startShovel(first).catch(() => undefined);
  await vi.waitUntil(() => stopped !== undefined, EVENTUALLY);
  await stopped;
  spy.mockRestore();
  const second = await start();
  onTestFinished(() => second.stop().finally(() => folder.remove()));
  await expect.poll(() => statsOf(second, 'from'), EVENTUALLY).toMatchObject({ bytes: 0 });
  expect(statsOf(second, 'to')?.ready).toBe(COUNT);
});

it('is removed by a reset without a warning', async () => {
  const warnings: string[] = [];
  const log: Log = { ...silentLog, warn: (message) => void warnings.push(message), child: () => log };
  const server = await startServer({ connectors: ['amqp'], alone: true, log, config });
  onTestFinished(() => server.stop());
  await startShovel(server);
  await expect.poll(() => statsOf(server, 'to')?.ready, EVENTUALLY).toBe(COUNT);
  await new AdminApi(server).call('POST', 'test/reset', {});
  expect(warnings.filter((text) => text.includes('shovel'))).toEqual([]);
  expect([statsOf(server, 'from'), statsOf(server, 'to')]).toEqual([undefined, undefined]);
});
