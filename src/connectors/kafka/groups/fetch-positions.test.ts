import { describe, expect, it } from 'vitest';
import { channelOf } from '../topics/names.ts';
import { clientKeyOf, positionOfMember } from './fetch-positions.ts';

function position(asked: number, next: number, { repeatedAt = 0, repeats = 0 } = {}) {
  const client = clientKeyOf('kafkajs', '127.0.0.1');
  return { client, log: channelOf('orders', 0), asked, next, repeatedAt, repeats };
}

describe('the members of two groups with the same client id and host', () => {
  it('each get the position that begins at their commit', () => {
    const working = position(50, 200);
    const failing = position(60, 150, { repeatedAt: 60, repeats: 7 });
    expect(positionOfMember([failing, working], 50, [])).toBe(working);
    expect(positionOfMember([failing, working], 60, [])).toBe(failing);
  });

  it('are told apart by where a client that reads ahead keeps going back to', () => {
    const working = position(190, 190);
    const failing = position(200, 200, { repeatedAt: 5, repeats: 7 });
    expect(positionOfMember([working, failing], 5, [])).toBe(failing);
    expect(positionOfMember([working, failing], 180, [])).toBe(working);
  });

  it.each([0, undefined])('are not blamed for repeats while both stand at the commit %s', (committed) => {
    const working = position(0, 80);
    const failing = position(0, 80, { repeats: 7 });
    expect(positionOfMember([failing, working], committed, [])).toBe(working);
  });
});
