/* The other side of pauses.test.ts: a queue's limits hold for the messages that no receiver takes. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { ConnectionPool } from '../../../../src/base/memory/connection-pool.ts';
import { SCHEDULER_GRAIN_MS } from '../../../../src/base/scheduler.ts';
import { NOTHING } from '../../../../src/core/queue/state/bounds.ts';
import {
  DISPATCH_LAG_MS_MAX,
  STALLED_AFTER_MS,
  type Pause,
} from '../../../../src/core/queue/state/pauses.ts';
import { shortenSlices } from '../../../support/core/short-slices.ts';
import { LIMIT, RULES, type Rule } from './rules.ts';
import { runIntoPause } from './run.ts';
import { SCENARIOS } from './scenarios.ts';
import { GROUP_KEY, idsOf, LEASE, QUEUE, SOURCE, World } from './world.ts';

/** No messages are accepted during the first two, and a rewind replaces them all. */
const UNBOUNDED: readonly string[] = ['journal', 'leadership', 'rewind'] satisfies Pause[];
const REJECTING = { maxLength: LIMIT, overflow: 'reject' } as const;
const TO_OWN_TAIL = { target: { route: 'target:' }, reasons: ['rejected'] } as const;

const numbered = (count: number, idOf: (i: number) => string): string[] =>
  Array.from({ length: count }, (_, i) => idOf(i));
const readyIn = ({ broker }: World): number => broker.queueStats(QUEUE)!.ready;

describe('a pause that does not end', () => {
  const scenarios = Object.entries(SCENARIOS).flatMap(([pause, all]) =>
    UNBOUNDED.includes(pause) ? [] : all,
  );
  it.each(scenarios)('lets the limits apply: $name', async (scenario) => {
    for (const [name, most] of [
      ['drop-head by count', LIMIT],
      ["a queue's TTL of 0", 0],
      ["a queue's short TTL that ends meanwhile", 0],
    ] as const) {
      const rule = RULES.get(name) as Rule;
      const world = await runIntoPause({ scenario, rule, receiver: 'consumer' }, true);
      await world.advance(DISPATCH_LAG_MS_MAX);
      await world.advance(100);
      expect(readyIn(world), name).toBeLessThanOrEqual(most);
    }
  });

  it('ends when its consumer leaves', async () => {
    const world = await new World().open({ maxLength: LIMIT });
    const consumer = world.consume({ credit: 0, pendingCredit: () => 9 });
    await world.send(numbered(5, String));
    expect(readyIn(world)).toBe(5);
    consumer.cancel();
    await world.quiet();
    expect(readyIn(world)).toBe(LIMIT);
  });

  it('drops nothing while its consumer keeps catching up', async () => {
    const world = await new World().open({ messageTtlMs: NOTHING, maxLength: 1 });
    const consumer = world.consume({ credit: 0, pendingCredit: () => 100 });
    await world.send(['first-1', 'first-2', 'first-3']);
    for (let i = 0; i < 20; i++) {
      await world.send(numbered(3, (n) => `${i}-${n}`));
      await world.advance(STALLED_AFTER_MS - 1);
      consumer.grant(3);
    }
    expect([world.delivered.length, readyIn(world)]).toEqual([60, 3]);
  });

  it('expires what has piled up over several turns', async () => {
    const world = await new World().open({ messageTtlMs: NOTHING });
    const consumer = world.consume({ credit: 0, pendingCredit: () => 1 });
    for (let i = 0; i < 3; i++) await world.send(numbered(8000, String));
    shortenSlices(1000);
    consumer.cancel();
    await Promise.resolve();
    expect(readyIn(world)).toBe(4000);
    await expect.poll(() => readyIn(world)).toBe(0);
  });
});

describe('a TTL or a retention period that ends during a pause', () => {
  const AGE_MS = 200;
  const ages: [string, Rule][] = [
    ["a queue's TTL", { settings: { messageTtlMs: AGE_MS } }],
    ["a message's TTL", { settings: {}, policy: { expirationMs: AGE_MS } }],
    ['a TTL with expiry at the front', { settings: { messageTtlMs: AGE_MS, expiry: 'front' } }],
    ['retention', { settings: { retentionMs: AGE_MS } }],
  ];
  const scenarios = Object.entries(SCENARIOS).flatMap(([pause, all]) =>
    // The mock of `expiring` removes nothing, and no timer runs during the others.
    [...UNBOUNDED, 'expiring'].includes(pause) ? [] : all,
  );
  it.each(scenarios)('ends on time: $name', async (scenario) => {
    for (const [name, rule] of ages) {
      const world = await runIntoPause({ scenario, rule, receiver: 'consumer' }, true);
      expect(readyIn(world), name).toBe(0);
    }
  });
});

describe('a stalled receiver', () => {
  const STALLS: Record<string, (world: World) => void> = {
    'a consumer with a full window of bytes': (world) =>
      world.consume({ credit: 9, creditBytes: 0, pendingCredit: () => 0 }),
    'a consumer whose credit does not come': (world) => world.consume({ credit: 0, pendingCredit: () => 9 }),
    'several consumers': (world) => {
      for (let i = 0; i < 5; i++) world.consume({ credit: 0, pendingCredit: () => 9 });
    },
    'a consumer without memory': (world) => {
      vi.spyOn(ConnectionPool.prototype, 'allowance').mockReturnValue(0);
      world.consume({ credit: 9 });
    },
    'a long poll without memory': (world) => {
      vi.spyOn(ConnectionPool.prototype, 'allowance').mockReturnValue(0);
      void world.broker.receive({ channel: QUEUE, max: 9, waitMs: 3_600_000, dispatchMode: LEASE });
    },
  };
  afterEach(() => vi.restoreAllMocks());

  describe.each(Object.entries(STALLS))('%s', (_, stall) => {
    it.each([
      ['a TTL of 0', { messageTtlMs: NOTHING }, 0],
      ['a short TTL', { messageTtlMs: 1 }, 0],
      ['a length limit', { maxLength: LIMIT }, LIMIT],
    ])('holds back %s only once', async (_name, settings, kept) => {
      const world = await new World().open(settings);
      stall(world);
      await world.send(numbered(5, String));
      expect(readyIn(world)).toBe(5);
      await world.advance(STALLED_AFTER_MS);
      expect(readyIn(world)).toBe(kept);

      await world.broker.purge(QUEUE, 'all');
      await world.advance(DISPATCH_LAG_MS_MAX);
      await world.send(numbered(5, String));
      await world.advance(SCHEDULER_GRAIN_MS);
      expect(readyIn(world)).toBe(kept);
    });

    it('makes no room for dead letters in a full queue', async () => {
      const world = await new World().open(REJECTING);
      const letters = await world.hold(numbered(9, String), SOURCE);
      stall(world);
      await world.send(['first'], { policy: { expirationMs: 0 } });
      await world.advance(STALLED_AFTER_MS);
      await world.broker.settle({ tokens: letters, settlement: { kind: 'reject' } });
      await world.quiet();
      expect(readyIn(world)).toBe(LIMIT);
    });
  });

  it('is waited for again once it has had room', async () => {
    const world = await new World().open({ messageTtlMs: NOTHING });
    const consumer = world.consume({ credit: 0, pendingCredit: () => 9 });
    await world.send(['dropped']);
    await world.advance(STALLED_AFTER_MS);
    consumer.grant(1);
    await world.send(['first', 'second']);
    await world.advance(STALLED_AFTER_MS - 1);
    consumer.grant(1);
    expect(idsOf(world.delivered)).toEqual(['first', 'second']);
  });
});

describe('a full queue beside a consumer with credit', () => {
  it('refuses the messages of a blocked group, in one batch or in many', async () => {
    const world = await new World().open({ ...REJECTING, groupKey: GROUP_KEY });
    world.consume({ credit: 100 });
    await Promise.all([world.send(['a-1', 'a-2', 'b-1']), world.send(['b-2']), world.send(['a-3'])]);
    expect(await world.outcome()).toMatchObject({
      delivered: ['a-1', 'b-1'],
      waiting: ['a-2', 'b-2'],
      refused: ['a-3'],
    });
  });

  it('refuses the messages that its selector does not want', async () => {
    const world = await new World().open(REJECTING);
    world.consume({ credit: 100, selector: ({ message }) => message.id.startsWith('a') });
    await Promise.all([world.send(['a-1', 'b-1', 'a-2', 'a-3']), world.send(['b-2', 'b-3'])]);
    expect(await world.outcome()).toMatchObject({ waiting: ['b-1', 'b-2'], refused: ['b-3'] });
  });

  it("is trimmed at once if the limit on bytes is the client's own", async () => {
    const world = await new World().open({ maxLength: LIMIT });
    world.consume({ credit: 100, creditBytes: 1 });
    await world.send(numbered(9, String));
    expect([world.delivered.length, readyIn(world)]).toEqual([1, LIMIT]);
  });

  it('is trimmed at once while the single active consumer has yet to settle before it hands over', async () => {
    const world = await new World().open({ maxLength: LIMIT });
    world.consume({ credit: 1, single: true });
    await world.send(['held']);
    world.consume({ credit: 100, single: true, takesOver: true, priority: 1 });
    await world.send(numbered(9, String));
    expect(readyIn(world)).toBe(LIMIT);
  });
});

describe('a full queue that retries through its own tail', () => {
  const settings = { ...REJECTING, maxLength: 1, deadLetter: TO_OWN_TAIL };
  const reject = async (world: World): Promise<void> => {
    await world.broker.settle({ tokens: world.delivered, settlement: { kind: 'reject' } });
    await world.quiet();
  };

  it('keeps the message whose rejection frees its group', async () => {
    const world = await new World().open({ ...settings, groupKey: GROUP_KEY });
    world.consume({ credit: 100 });
    for (const id of ['a-1', 'a-2']) await world.send([id]);
    await reject(world);
    expect(await world.outcome()).toMatchObject({ delivered: ['a-1', 'a-2'], waiting: ['a-1'] });
  });

  it('keeps the message whose rejection completes a hand-over', async () => {
    const world = await new World().open(settings);
    world.consume({ credit: 1, single: true });
    await world.send(['first']);
    world.consume({ credit: 100, single: true, takesOver: true, priority: 1 });
    await world.send(['second']);
    await reject(world);
    expect(idsOf(world.delivered)).toEqual(['first', 'second', 'first']);
  });
});
