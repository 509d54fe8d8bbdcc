import { Socket } from 'node:net';
import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { QuotasConfig } from '../config/quotas.ts';
import { UserQuotas } from './quotas.ts';

function open(config: Partial<QuotasConfig>) {
  const [clock, warn] = [new ManualClock(), vi.fn()];
  const none = { connections: 0, messagesPerSecond: 0, bytesPerSecond: 0, users: [], storage: [] };
  return { clock, warn, quotas: new UserQuotas({ ...none, ...config }, clock, { warn } as unknown as Log) };
}

describe('quotas', () => {
  it('allows a burst of one second, and then the stricter of the two rates', () => {
    const { quotas, clock, warn } = open({ messagesPerSecond: 10, bytesPerSecond: 1000 });
    const charge = (messages: number, bytes: number) => quotas.of('a')?.charge({ messages, bytes });
    expect([charge(10, 1000), charge(1, 10), charge(1, 490)]).toEqual([0, 100, 500]);
    expect(quotas.of('b')?.charge({ messages: 10, bytes: 0 })).toBe(0);
    expect(warn.mock.calls).toEqual([[expect.any(String), { user: 'a', action: 'slowed' }]]);
    const detail = '10 messages and 1000 bytes a second';
    expect(quotas.refusals.take()).toEqual([{ cause: 'quota-slows', user: 'a', detail }]);
    clock.advance(3_600_000);
    expect([charge(11, 0), charge(1e6, 0)]).toEqual([100, 60_000]);
  });

  it('admits a request above the quota, and does not count those that it refuses', () => {
    const { quotas, clock } = open({ messagesPerSecond: 1 });
    const admit = () => quotas.of('a')?.admit({ messages: 10, bytes: 0 });
    expect(admit()).toBeUndefined();
    expect(admit).toThrow("The user 'a' is over the quota");
    clock.advance(9_000);
    expect(admit()).toBeUndefined();
  });

  it("lets a user's entry replace only the limits that it names", () => {
    const users = [
      { name: 'free', messagesPerSecond: 0 },
      { name: 'few', connections: 1 },
    ];
    const { quotas } = open({ messagesPerSecond: 5, users });
    expect(quotas.of('free')).toBeUndefined();
    expect(quotas.of('few')?.messagesPerSecond).toBe(5);
  });

  it('counts a connection once, until it closes', () => {
    const { quotas } = open({ connections: 1 });
    const [first, second] = [new Socket(), new Socket()];
    for (const user of ['a', 'a', 'b']) quotas.of(user)?.connect(first);
    expect(() => quotas.of('a')?.connect(second)).toThrow('quota on connections');
    first.emit('close');
    for (const user of ['a', 'b']) quotas.of(user)?.connect(second);
    expect(quotas.actions.refused_connection).toBe(1);
  });
});
