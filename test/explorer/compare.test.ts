import { describe, expect, it } from 'vitest';
import { compare, type Received } from './compare.ts';
import type { Expected } from './model/copy.ts';

const first: Expected = { body: '#1', key: 'k1', id: 'a', attributes: [['total', '7', 'int']], lane: 'k1' };
const second: Expected = {
  body: null,
  key: 'k1',
  attributes: [
    ['twice', '1'],
    ['twice', '2'],
  ],
  lane: 'k1',
};
const other: Expected = { body: '#3', key: 'k2', lane: 'k2' };

const judge = (expected: Expected[], received: Received[]) => compare('queue', expected, received)?.verdict;

describe("the explorer's comparison", () => {
  it.each<[string, Received[], string | undefined]>([
    ['keys that overtake each other', [other, first, second], undefined],
    ['an added attribute', [first, second, { ...other, attributes: [['x-death', '1']] }], undefined],
    ['a missing message', [first, other], 'lost'],
    ['a repeat in place of a message', [first, first, other], 'lost'],
    ['another body', [{ ...first, body: '#1 ' }, second, other], 'altered'],
    ['an empty body for an absent one', [first, { ...second, body: '' }, other], 'altered'],
    ['a missing key', [{ ...first, key: undefined }, second, other], 'altered'],
    ['another id', [{ ...first, id: 'b' }, second, other], 'altered'],
    ['another type', [{ ...first, attributes: [['total', '7']] }, second, other], 'altered'],
    ['merged attributes', [first, { ...second, attributes: [['twice', '2']] }, other], 'altered'],
    ['a key out of order', [second, first, other], 'reordered'],
    ['a second copy', [first, second, other, first], 'repeated'],
    ['a message that nobody sent', [first, second, other, { body: '#4' }], 'unexpected'],
  ])('judges %s', (_name, received, verdict) => {
    expect(judge([first, second, other], received)).toBe(verdict);
  });

  it('accepts a repeat or a gap only where it has a cause', () => {
    const expected = [
      { ...first, mayRepeat: true },
      { ...other, isOptional: true },
    ];
    expect(judge(expected, [first, first])).toBeUndefined();
    expect(judge(expected, [other])).toBe('lost');
    expect(judge(expected, [first, other, other])).toBe('repeated');
  });

  it('orders ranks across lanes', () => {
    const expected = [
      { ...first, rank: 2 },
      { ...other, rank: 1 },
    ];
    expect(judge(expected, [other, first])).toBeUndefined();
    expect(judge(expected, [first, other])).toBe('reordered');
  });

  it.each<[Partial<Expected>, string]>([
    [{ deliveryCount: 2 }, 'altered'],
    [{ isRedelivered: false }, 'altered'],
    [{ marks: [['DeadLetterReason', 'expired']] }, 'altered'],
    [{ absent: ['total'] }, 'altered'],
    [{ isGone: true }, 'unexpected'],
  ])('insists on %j', (more, verdict) => {
    expect(judge([{ ...first, ...more }], [{ ...first, deliveryCount: 1, isRedelivered: true }])).toBe(
      verdict,
    );
  });

  it('pairs copies of one message that came by different paths', () => {
    expect(judge([{ body: '#1' }, first], [first, { body: '#1' }])).toBeUndefined();
  });

  it('sees a rounded number inside envelopes', () => {
    const expected: Expected[] = [
      { body: '{"id":1234567890123456789}', envelopes: ['notification', 'event'] },
    ];
    const wrapped = (id: string) => [{ body: JSON.stringify({ Message: `{"detail":{"id":${id}}}` }) }];
    expect(judge(expected, wrapped('1234567890123456789'))).toBeUndefined();
    expect(judge(expected, wrapped('1234567890123456800'))).toBe('altered');
  });
});
