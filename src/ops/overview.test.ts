import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NO_SOURCES } from '../../test/support/broker/overview.ts';
import { ManualClock } from '../base/clock.ts';
import { silentLog } from '../base/log.ts';
import { openBroker, type OpenBroker } from '../core/broker.ts';
import type { ChannelName } from '../core/channel-name.ts';
import { MemoryJournal } from '../journal/memory/index.ts';
import { overviewOf } from './overview.ts';

describe('the overview', () => {
  let broker: OpenBroker;
  beforeEach(async () => {
    broker = await openBroker({ journal: new MemoryJournal(), clock: new ManualClock(), log: silentLog });
  });
  afterEach(() => broker.close());

  it('adds up what all queues hold and did', async () => {
    for (const channel of ['a', 'b'] as ChannelName[]) {
      await broker.change([{ do: 'create-queue', channel }]);
      await broker.send(
        [
          { channel, body: Buffer.from('x') },
          { channel, body: Buffer.from('y') },
          { channel, body: Buffer.from('z'), policy: { delayMs: 1000 } },
        ],
        { form: 'send' },
      );
    }
    const dispatchMode = { kind: 'lease', leaseMs: 1000 } as const;
    const tokens = await broker.receive({ channel: 'a' as ChannelName, max: 2, waitMs: 0, dispatchMode });
    await broker.settle({ tokens: tokens.slice(0, 1), settlement: { kind: 'ack' } });
    const connector = { name: 'aws', status: () => ({ connections: 7, counters: {} }) };
    expect(await overviewOf({ ...NO_SOURCES, connectors: () => [connector] }, broker)).toMatchObject({
      version: '1.2.3',
      queues: 2,
      logs: 0,
      messages: { ready: 2, inFlight: 1, delayed: 2 },
      sinceStart: { sent: 6, delivered: 2, acknowledged: 1, expired: 0, deadLettered: 0 },
      connections: { aws: 7 },
      store: { usedBytes: 1, freeBytes: 2 },
    });
  });

  it('says why sends are refused, while they are', async () => {
    const full = { ...NO_SOURCES, stats: () => ({ resourceAlarm: 'the disk is nearly full' }) };
    expect((await overviewOf(full, broker)).refuses).toBe('the disk is nearly full');
    expect(await overviewOf(NO_SOURCES, broker)).not.toHaveProperty('refuses');
  });
});
