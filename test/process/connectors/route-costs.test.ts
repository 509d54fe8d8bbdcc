import { startBroker } from '../../connector-rules/support/brokers.ts';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { BodyBudget } from '../../../src/base/body-budget.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { nextTurn } from '../../../src/base/turn.ts';
import { ResourceManager } from '../../../src/connectors/kit/resources/resource-manager.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { LogService } from '../../../src/core/log/log-service.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';

const MIB = 2 ** 20;
const poll = <T>(read: () => T) => expect.poll(read, { interval: 5, timeout: 20_000 });
const range = (length: number) => Array.from({ length }, (_, i) => i);

afterEach(() => void vi.restoreAllMocks());

describe('idle routes', () => {
  it('look up no end while time passes, and only their own when a resource changes', async () => {
    const clock = new ManualClock(Date.now());
    const running = await startBroker({}, { clock });
    const api = new AdminApi(running);
    const lookUps = vi.spyOn(ResourceManager.prototype, 'find');
    const countDuring = async (work?: () => Promise<unknown>): Promise<number> => {
      lookUps.mockClear();
      await work?.();
      for (let second = 0; second < 5; second++) {
        await nextTurn();
        clock.advance(1_000);
      }
      await nextTurn();
      return lookUps.mock.calls.length;
    };
    const addRoutes = async (i: number): Promise<void> => {
      for (const [kind, prefix] of [
        ['sqs-queue', 'sqs'],
        ['sns-topic', 'sns'],
        ['kafka-topic', 'kafka'],
      ] as const) {
        await api.create(kind, { name: `s${i}` });
        await api.create('route', { from: `${prefix}.s${i}`, to: 'out' });
      }
      await api.create('route', { from: `sns.missing${i}`, to: 'out' });
      await api.create('route', { from: `kafka.s${i}`, to: 'missing' });
    };
    await api.create('native-queue', { name: 'out' });
    const forFirst = await countDuring(() => addRoutes(0));
    for (const i of range(3)) await countDuring(() => addRoutes(i + 1));

    expect(forFirst).toBeGreaterThan(0);
    expect(await countDuring(() => addRoutes(4))).toBe(forFirst);
    expect(await countDuring()).toBe(0);
    await countDuring(() => api.create('sns-topic', { name: 'missing3' }));
    const names = lookUps.mock.calls.flat().filter((name) => !name.includes('polymq-route-'));
    expect(new Set(names)).toEqual(new Set(['sns.missing3', 'out']));
  });
});

describe('the memory of routes', () => {
  it('holds no event while a route is paused or its target is missing', async () => {
    const running = await startBroker({});
    const api = new AdminApi(running);
    const reads = vi.spyOn(LogService.prototype, 'read');
    await api.create('native-log', { name: 'log' });
    await api.create('native-queue', { name: 'out' });
    await api.create('route', { name: 'paused', from: 'log', to: 'out', paused: true });
    await api.create('route', { name: 'waiting', from: 'log', to: 'missing' });
    await running.broker.append(
      range(3).map(() => ({ channel: channelName('log'), body: Buffer.from('m') })),
    );
    for (const name of ['paused', 'waiting'])
      expect(JSON.stringify(await api.get('route', name))).toMatch(/"(backlog|ready)":3/);
    expect(reads).not.toHaveBeenCalled();
    await api.call('PATCH', pathOf('route', 'paused'), { paused: false });
    await poll(() => reads.mock.calls.length).toBe(1);
  });

  it('is returned between the attempts at a full target, which count as no deliveries', async () => {
    const running = await startBroker({});
    const api = new AdminApi(running);
    const charges = vi.spyOn(BodyBudget.prototype, 'charge');
    await api.create('amqp-queue', { name: 'full', arguments: { 'x-max-length': 1 } });
    await api.create('native-queue', { name: 'in' });
    await api.send('in', 3);
    await api.create('route', { name: 'r', from: 'in', to: 'amqp.default.full' });
    await poll(() => charges.mock.calls.filter(([bytes]) => bytes >= MIB).length).toBeGreaterThan(3);
    await poll(() => (charges.mock.contexts[0] as BodyBudget).heldBytes).toBe(0);
    await api.call('DELETE', pathOf('route', 'r'));
    const left = await running.broker.receive({
      channel: channelName('in'),
      max: 3,
      waitMs: 0,
      dispatchMode: { kind: 'auto' },
    });
    expect(left.map(({ receiveCount }) => receiveCount)).toEqual([1, 1]);
  });

  it('stays within a quarter of the memory for requests when many have large messages', async () => {
    const names = range(12).map((i) => channelName(`s${i}`));
    const running = await startBroker({
      REQUESTS_MEMORY_MAX_BYTES: String(32 * MIB),
      ROUTES: JSON.stringify(names.map((from) => ({ from, to: 'out' }))),
    });
    const charges = vi.spyOn(BodyBudget.prototype, 'charge');
    const body = Buffer.alloc(3 * MIB);
    for (const [i, channel] of names.entries())
      await running.broker[i % 2 === 0 ? 'send' : 'append']([{ channel, body }], { createMissing: true });
    await new AdminApi(running).create('native-queue', { name: 'out' });
    await poll(() => running.broker.queueStats(channelName('out'))?.ready).toBe(names.length);
    let held = 0;
    const peak = Math.max(...charges.mock.calls.map(([bytes]) => (held += bytes)));
    expect(peak).toBeGreaterThan(6 * MIB);
    expect(peak).toBeLessThanOrEqual(8 * MIB);
    expect(held).toBe(0);
  });
});
