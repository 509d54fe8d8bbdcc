import { describe, expect, it } from 'vitest';
import { History, type Order } from './history.js';

/** `count` confirmed messages of one group. */
function sent(order: Order, count: number): History {
  const history = new History('q', order);
  for (let i = 0; i < count; i++) history.confirm(history.send(0));
  return history;
}

describe("the cluster's message history", () => {
  it('reports a lost message', () => {
    const history = sent('none', 3);
    history.send(0);
    history.deliver({ sequence: 0 });
    history.deliver({ sequence: 2 });
    expect(history.missing).toEqual([1]);
  });

  it('allows a redelivery only until the acknowledgement is durable', () => {
    const history = sent('none', 1);
    history.deliver({ sequence: 0 });
    history.acking(0);
    history.deliver({ sequence: 0 });
    expect(history.redelivered).toBe(1);
    history.acked(0);
    expect(() => history.deliver({ sequence: 0 })).toThrow('acknowledged for good');
  });

  it('rejects a message that was stored twice or never sent', () => {
    const history = sent('none', 1);
    history.deliver({ sequence: 0, id: 'a' });
    history.deliver({ sequence: 0, id: 'a' });
    expect(() => history.deliver({ sequence: 0, id: 'b' })).toThrow('there twice');
    expect(() => history.deliver({ sequence: 1 })).toThrow('never sent');
  });

  it('rejects a message that overtakes an unacknowledged one of its group', () => {
    const history = sent('strict', 4);
    history.deliver({ sequence: 0 });
    history.deliver({ sequence: 1 });
    history.deliver({ sequence: 0 });
    expect(() => history.deliver({ sequence: 2 })).toThrow('2 came before 1');
  });

  it('allows skipping a message that is being acknowledged or whose send was abandoned', () => {
    const history = sent('strict', 3);
    for (const sequence of [0, 1, 2]) history.deliver({ sequence });
    history.acking(1);
    const abandoned = history.send(0);
    history.abandon(abandoned);
    const next = history.send(0);
    history.confirm(next);
    for (const sequence of [0, 2, next, abandoned]) history.deliver({ sequence });
    expect(history.late).toBe(1);
  });

  it('rejects a first delivery that follows a later message on the same connection', () => {
    const history = sent('connection', 4);
    history.deliver({ sequence: 1 });
    history.deliver({ sequence: 0, redelivered: true });
    history.deliver({ sequence: 2 });
    history.connected();
    history.deliver({ sequence: 1 });
    expect(() => history.deliver({ sequence: 0 })).toThrow('0 came behind 1');
  });
});
