import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { FieldTable } from '../wire/field-table.ts';
import { IdleQueues } from './idle-queues.ts';
import type { Queue } from '../model/types.ts';

function queue(name: string, expiresMs: number | undefined): Queue {
  const effective: FieldTable = new Map(
    expiresMs === undefined ? [] : [['x-expires', { tag: 'I', value: expiresMs } as const]],
  );
  return {
    name,
    channel: `amqp.default.${name}` as ChannelName,
    durable: true,
    exclusiveTo: undefined,
    type: 'classic',
    autoDelete: false,
    arguments: effective,
    policies: { user: undefined, operator: undefined, definition: {} },
    effective,
    consumers: 0,
    usedAt: 0,
    alive: true,
  };
}

describe('queues that expire', () => {
  it('are deleted after their own idle times', () => {
    const clock = new ManualClock();
    const gone: string[] = [];
    const idle = new IdleQueues({
      clock,
      lastUse: (one) => (one.consumers > 0 ? Infinity : 0),
      onIdle: (one) => gone.push(one.name),
    });
    const [short, long, used, consumed, never] = [
      queue('short', 1000),
      queue('long', 5000),
      queue('used', 1000),
      queue('consumed', 1000),
      queue('never', undefined),
    ];
    consumed.consumers = 1;
    for (const one of [short, long, used, consumed, never]) idle.add(one);
    clock.advance(900);
    idle.touch(used);
    clock.advance(150);
    expect(gone).toEqual(['short']);
    clock.advance(950);
    expect(gone).toEqual(['short', 'used']);
    clock.advance(10_000);
    expect(gone).toEqual(['short', 'used', 'long']);
    consumed.consumers = 0;
    idle.touch(consumed);
    clock.advance(999);
    expect(gone).toHaveLength(3);
    clock.advance(500);
    expect(gone[3]).toBe('consumed');
    idle.stop();
    expect(clock.pending).toBe(0);
  });

  it('stay while expiry is suspended', () => {
    const clock = new ManualClock();
    const gone: string[] = [];
    new IdleQueues({ clock, lastUse: () => 0, onIdle: (one) => gone.push(one.name) }).add(
      queue('idle', 1000),
    );
    Object.assign(clock, { expirySuspendedAt: clock.now() });
    clock.advance(600_000);
    expect(gone).toEqual([]);
    Object.assign(clock, { expirySuspendedAt: undefined });
    clock.advance(60_000);
    expect(gone).toEqual(['idle']);
  });

  it('restart their idle time when it is changed', () => {
    const clock = new ManualClock();
    const gone: string[] = [];
    const idle = new IdleQueues({ clock, lastUse: () => 0, onIdle: (one) => gone.push(one.name) });
    const [shorter, free] = [queue('shorter', 5000), queue('free', 1000)];
    for (const one of [shorter, free]) idle.add(one);
    clock.advance(900);
    shorter.effective = queue('', 500).effective;
    free.effective = queue('', undefined).effective;
    for (const one of [shorter, free]) idle.add(one);
    clock.advance(499);
    expect(gone).toEqual([]);
    clock.advance(1);
    expect(gone).toEqual(['shorter']);
    clock.advance(60_000);
    expect(gone).toEqual(['shorter']);
    expect(clock.pending).toBe(0);
  });

  it('are ignored when they were deleted meanwhile', () => {
    const clock = new ManualClock();
    const idle = new IdleQueues({
      clock,
      lastUse: () => 0,
      onIdle: () => {
        throw new Error('a deleted queue expired');
      },
    });
    const one = queue('one', 1000);
    idle.add(one);
    one.alive = false;
    clock.advance(5000);
    expect(clock.pending).toBe(0);
  });
});
