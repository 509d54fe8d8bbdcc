import { describe, expect, it } from 'vitest';
import { History } from './history.ts';
import { audit } from './named-history.ts';
import { Transaction, type Order } from './types.ts';

const LEASE_MS = 1_000;

/** Plays steps such as `deliver 0`, one each millisecond. `store 2` sends two messages and confirms them. */
function play(script: string, order: Order = 'none'): History {
  let now = 0;
  let disturbance = -Infinity;
  const disturbedAt = script.includes('disturb') ? () => disturbance : undefined;
  const history = new History('q', { order, bodyBytes: 40, now: () => now, disturbedAt });
  const transaction = new Transaction();
  const steps: Record<string, (number: number, word?: string) => unknown> = {
    store: (count, key) => Array.from({ length: count }, () => history.confirm(history.send(key))),
    send: (count) => Array.from({ length: count }, () => history.send()),
    transact: (count) => Array.from({ length: count }, () => history.send('', transaction)),
    confirm: (number, id) => history.confirm(number, id),
    abandon: (number) => history.abandon(number),
    abort: (number) => history.abort(number),
    deliver: (number, id) => history.deliver({ body: history.bodyOf(number), id }),
    redeliver: (number) => history.deliver({ body: history.bodyOf(number), redelivered: true }),
    lease: (number) => history.deliver({ body: history.bodyOf(number), heldUntil: now + LEASE_MS }),
    hold: (number) => history.deliver({ body: history.bodyOf(number), heldUntil: Infinity }),
    consume: (number) => history.consume({ body: Buffer.from(history.bodyOf(number)) }),
    truncate: (number) => history.deliver({ body: history.bodyOf(number).slice(0, -1) }),
    misroute: (number) => history.deliver({ body: new History('other').bodyOf(number) }),
    acking: (number) => history.acking(number),
    acked: (number) => history.acked(number),
    removed: (number) => history.removed(number),
    release: (number) => history.released(number),
    keep: (number) => history.kept(number),
    count: (count) => history.counted(count),
    wait: (ms) => (now += ms - 1),
    disturb: () => (disturbance = now),
    reconnect: () => history.reconnected(),
    restart: () => history.restarted(),
    empty: () => history.emptied(),
  };
  for (const step of script.split(', ')) {
    history.check();
    const [verb = '', number, word] = step.split(' ');
    now++;
    steps[verb]!(Number(number), word);
  }
  return history;
}

describe('the history', () => {
  it.each<[string, string, Order?]>([
    ['lost', 'store 3, deliver 0, deliver 2, empty'],
    ['lost', 'store 1, lease 0, restart, empty'],
    ['lost', 'transact 2, consume 1, empty'],
    ['lost', 'store 1, hold 0, release 0, empty'],
    ['lost', 'store 1, acking 0, keep 0, empty'],
    ['lost', 'store 3, send 1, acking 0, count 1'],
    ['repeated', 'store 2, send 1, consume 0, count 3'],
    ['repeated', 'store 1, consume 0, consume 0'],
    ['repeated', 'store 1, deliver 0 a, deliver 0 a, deliver 0 b'],
    ['repeated', 'store 1, lease 0, wait 998, lease 0'],
    ['repeated', 'store 1, lease 0, wait 5000, lease 0, lease 0'],
    ['repeated', 'store 1, lease 0, acked 0, wait 5000, lease 0'],
    ['repeated', 'store 1, lease 0, wait 5000, removed 0, restart, lease 0'],
    ['repeated', 'store 1, lease 0, acked 0, store 1, restart, lease 0'],
    ['repeated', 'store 1, lease 0, acking 0, restart, empty, lease 0'],
    ['repeated', 'store 1, lease 0, acking 0, restart, lease 0, acked 0, empty, store 1, restart, lease 0'],
    ['repeated', 'send 1, restart, empty, restart, deliver 0'],
    ['reordered', 'store 2, deliver 1', 'strict'],
    ['reordered', 'send 2, consume 1, consume 0', 'strict'],
    ['reordered', 'store 3, deliver 0, deliver 1, deliver 0, deliver 2', 'strict'],
    ['reordered', 'store 2, deliver 0, acking 0, restart, deliver 1, deliver 0', 'strict'],
    [
      'reordered',
      'store 3, deliver 1, redeliver 0, deliver 2, reconnect, deliver 1, deliver 0',
      'connection',
    ],
    ['repeated', 'store 1, hold 0, reconnect, hold 0, hold 0'],
    ['lost', 'store 1, disturb, empty'],
    ['repeated', 'disturb, store 1, consume 0, redeliver 0'],
    ['repeated', 'disturb, send 1, consume 0, deliver 0'],
    ['repeated', 'store 1, consume 0, disturb, redeliver 0'],
    ['repeated', 'send 1, consume 0, confirm 0, disturb, deliver 0'],
    ['repeated', 'send 1, consume 0, disturb, confirm 0, deliver 0'],
    ['repeated', 'send 1, disturb, confirm 0, hold 0, removed 0, hold 0'],
    ['reordered', 'store 2, disturb, deliver 1, deliver 0', 'connection'],
    ['altered', 'store 1, truncate 0'],
    ['altered', 'send 1, confirm 0 a, deliver 0 b'],
    ['unexpected', 'store 1, deliver 1'],
    ['unexpected', 'store 1, misroute 0'],
    ['unexpected', 'transact 1, abort 0, deliver 0'],
    ['unexpected', 'transact 1, consume 0, abort 0'],
  ])('reports a message as %s at the end of: %s', (verdict, script, order) => {
    const history = play(script, order);
    expect(history.violations).toMatchObject([{ verdict }]);
    expect(history.verdicts).toMatchObject({ [verdict]: 1 });
    expect(() => history.check()).toThrow(`q: ${verdict}`);
  });

  it.each<[string, string, Order?]>([
    ['unconfirmed messages to arrive or not', 'send 2, restart, deliver 1, empty'],
    ['a delivery before its confirmation', 'send 1, consume 0, confirm 0, empty'],
    ['a whole transaction to be absent', 'transact 2, empty'],
    ['a redelivery after the lease', 'store 1, lease 0, acking 0, wait 999, lease 0'],
    ['a late acknowledgement to fail', 'store 1, lease 0, wait 999, acked 0, store 1, restart, lease 0'],
    ['a restart to lose the last acknowledgement', 'store 1, lease 0, acked 0, restart, restart, lease 0'],
    ['an unanswered acknowledgement to fail', 'store 1, lease 0, acking 0, store 1, restart, lease 0'],
    ['an unanswered acknowledgement to succeed', 'store 1, lease 0, acking 0, restart, empty'],
    ['a disturbance to requeue a delivery', 'store 1, deliver 0, disturb, removed 0, redeliver 0'],
    ['a released message to come again', 'store 1, hold 0, release 0, hold 0'],
    ['a count to include what is in doubt, or not', 'store 2, send 1, acking 0, count 1, count 3'],
    ['keys to overtake each other', 'store 1 a, store 1 b, deliver 1, deliver 0', 'strict'],
    ['a group to go back', 'store 3, deliver 0, deliver 1, acking 1, deliver 0, deliver 2', 'strict'],
    ['an abandoned send to be late', 'send 1, abandon 0, store 1, deliver 1, empty, deliver 0', 'strict'],
  ])('allows %s', (_, script, order) => {
    expect(play(script, order).violations).toEqual([]);
  });

  it('requires a transaction in one queue once it has arrived in another', () => {
    const transaction = new Transaction();
    const first = new History('first', { source: 'topic' });
    const second = new History('second', { source: 'topic' });
    first.send('', transaction);
    second.send('', transaction);
    expect(second.missing).toEqual([]);
    first.consume({ body: second.bodyOf(0) });
    expect(second.missing).toEqual([0]);
  });

  it('audits what a store was found to have, by name', () => {
    const claims = { lost: 'owed', twice: 'owed', there: 'owed', open: 'possible', back: 'gone' } as const;
    const { violations } = audit('q', Object.entries(claims), ['twice', 'there', 'twice', 'back', 'new']);
    expect(violations.map(({ message }) => message)).toEqual([
      'q: repeated: twice was gone for good, and came back',
      'q: repeated: back was gone for good, and came back',
      'q: unexpected: nobody sent new',
      'q: lost: 1 never came: lost',
    ]);
  });

  it('keeps only the messages that may still be delivered', () => {
    const history = play('store 2, send 1, consume 0, deliver 1, deliver 1, empty');
    expect(history.size).toBe(1);
    expect(history.counts).toEqual({ sent: 3, confirmed: 2, received: 2, redelivered: 1 });
  });

  it('measures the longest pauses, including one that has not ended, and the latency', () => {
    const history = play('store 1, wait 49, consume 0, wait 249, store 1, wait 200');
    expect(history.pauses.sends.takeLongestMs()).toBe(300);
    expect(history.pauses.receives.takeLongestMs()).toBe(450);
    expect(history.pauses.sends.takeLongestMs()).toBe(0);
    expect(history.takeP99Ms()).toBeCloseTo(50, 0);
    expect(history.takeP99Ms()).toBeNaN();
  });
});
