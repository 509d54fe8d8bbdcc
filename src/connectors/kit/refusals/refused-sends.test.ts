import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { SeededIds } from '../../../base/ids.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { channelNameProblem, type ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { InjectedFault } from '../../../core/ports/faults.ts';
import { MessageEvents, type MessageEvent } from '../../../core/ports/observer.ts';
import { REFUSED_BYTES_MAX } from './excerpt.ts';
import { NAMES_READ_MAX } from './nearest-name.ts';
import { REFUSAL_LIMITS, RefusedSends, type RefusedSend } from './refused-sends.ts';

const MISSING = new BrokerError('not-found', 'no such queue');
const client = { clientId: 'shop', sees: (_kind, name) => !name.includes('hidden') } as Client;
const known = (typed: string, keys: Iterable<string>) => ({
  typed,
  keys,
  channelOf: (key: string) => `x.${key}` as ChannelName,
});

function setUp() {
  const [events, clock] = [new MessageEvents(), new ManualClock()];
  const seen: MessageEvent[] = [];
  const detach = events.attach((event) => seen.push(event));
  const sends = new RefusedSends({ events, clock, ids: new SeededIds(1) });
  const refuse = (send: Partial<RefusedSend> = {}, error: unknown = MISSING) =>
    sends.report(client, error, () => ({ resource: 'x.orders', messages: [], ...send }));
  return { events, clock, seen, detach, sends, refuse };
}

describe('refused sends', () => {
  it('are not described while nothing observes events', () => {
    const { sends, detach } = setUp();
    const describeSend = vi.fn();
    detach();
    sends.report(client, MISSING, describeSend);
    expect(describeSend).not.toHaveBeenCalled();
  });

  it('leave no event for a failed login or an injected fault', () => {
    const { refuse, seen } = setUp();
    refuse({}, new BrokerError('unauthenticated', 'expired'));
    refuse({}, new InjectedFault('error', 'injected'));
    expect(seen).toEqual([]);
  });

  it('count what a flood leaves out, and leave room for other resources', () => {
    const { refuse, seen, clock } = setUp();
    const { burst } = REFUSAL_LIMITS.eventsPerClientAndResource;
    for (let i = 0; i < burst + 1000; i++) refuse();
    refuse({ resource: 'x.other' });
    clock.advance(3 * REFUSAL_LIMITS.summaryMs);
    expect(seen.slice(burst)).toMatchObject([
      { messageId: '', reason: expect.stringMatching(/^1 more refused send was left out/) },
      { resource: 'x.other', reason: 'no such queue' },
      { messageId: '', reason: expect.stringMatching(/^999 more refused sends were left out/) },
    ]);
    expect(clock.pending).toBe(0);
    refuse();
    expect(seen.at(-1)?.reason).toBe('no such queue');
  });

  it('are limited across names, and start again when the trace is cleared', () => {
    const { refuse, seen, events } = setUp();
    for (let i = 0; i < 5000; i++) refuse({ resource: `x.${i}` });
    expect(seen).toHaveLength(REFUSAL_LIMITS.events.burst + 1);
    events.clearings++;
    refuse();
    expect(seen.at(-1)?.reason).toBe('no such queue');
  });

  it('keep the beginning of a large message, which uses up more of the limit', () => {
    const { refuse, seen } = setUp();
    const content = { body: Buffer.alloc(1_000_000), attributes: new Map([['a', 'b'.repeat(1_000_000)]]) };
    refuse({ messages: Array.from({ length: 100 }, () => () => content) });
    expect(seen[0]?.content?.().body).toHaveLength(REFUSED_BYTES_MAX);
    expect(seen[0]?.content?.().attributes.get('a')).toHaveLength(REFUSED_BYTES_MAX - 1);
    expect(seen[0]?.reason).toContain('only the beginning');
    expect(seen.length).toBeLessThan(20);
  });

  it('are reported even if they cannot be read', () => {
    const { refuse, seen } = setUp();
    refuse({ messages: [() => JSON.parse('{') as never] });
    expect(seen).toMatchObject([{ reason: 'no such queue', content: undefined }]);
  });

  it.each(['', 'a b\n*', 'a.', '\ud800', '€'.repeat(5000), ' '.repeat(5000), '\u3000'.repeat(5000)])(
    'get a legal channel name: case %#',
    (resource) => {
      const { refuse, seen } = setUp();
      refuse({ resource });
      expect(channelNameProblem(seen[0]?.resource ?? '')).toBeUndefined();
    },
  );
});

describe('suggestions', () => {
  it.each([
    ['ordres', ['billing', 'orders'], 'x.orders'],
    ['Orders', ['orders'], 'x.orders'],
    ['orders', ['orders.fifo'], 'x.orders.fifo'],
    ['@us/orders', ['@eu/orders'], 'x.@eu/orders'],
    ['@us/ordres', ['@eu/orders', '@us/orders'], 'x.@us/orders'],
    ['hiden', ['hidden'], undefined],
    ['payments', ['orders'], undefined],
    ['orders', ['orders'], undefined],
  ])('for %s among %j are %s', (typed, keys, meant) => {
    expect(setUp().sends.suggest(client, known(typed, keys))).toBe(meant);
  });

  it('read a limited number of names, for each search and over time', () => {
    const { sends } = setUp();
    let read = 0;
    function* endless(): Generator<string> {
      for (;;) yield `some-long-unrelated-name-${read++}`;
    }
    for (let i = 0; i < 100; i++) sends.suggest(client, known('orders', endless()));
    expect(read).toBeLessThanOrEqual(REFUSAL_LIMITS.namesRead.burst + NAMES_READ_MAX);
  });
});
