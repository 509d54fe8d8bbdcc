import { describe, expect, it } from 'vitest';
import type { ShownMessage } from '../../connectors/kit/resources/message-format.ts';
import type { WaitingSteps } from './decode/waiting-steps.ts';
import { matcherOf, type Filter } from './filter.ts';
import { findJsonValue } from '../../base/json-scan.ts';

function finish<T>(work: WaitingSteps<T>): { result: T; pauses: number } {
  for (let pauses = 0; ; pauses++) {
    const step = work.next();
    if (step.done === true) return { result: step.value, pauses };
  }
}

function search(filter: Partial<Filter>, body: string, rest: Partial<ShownMessage> = {}) {
  const message = { messageId: 'id', attributes: new Map(), properties: {}, deadLetter: undefined, ...rest };
  return finish(
    matcherOf({ fields: {}, attributes: {}, ...filter })({ ...message, body: Buffer.from(body) }),
  );
}

const MIB = 1024 * 1024;

describe('a search', () => {
  it('can be paused at least four times in each megabyte, whatever the body holds', () => {
    const text = `${'a'.repeat(10_000)}b${'a'.repeat(10_000)}`;
    expect(search({ text }, 'a'.repeat(4 * MIB)).pauses).toBeGreaterThanOrEqual(16);
    for (const filler of [
      `[${'[],'.repeat(MIB)}0]`,
      `"${'\\n'.repeat(2 * MIB)}"`,
      `${' '.repeat(3 * MIB)}0`,
    ]) {
      const { result, pauses } = search({ fields: { id: '7' } }, `{"a":${filler},"id":7}`);
      expect([result, pauses >= 12]).toEqual([true, true]);
    }
  });

  it('finds a text in any case across the pieces of a large body', () => {
    for (let before = 256 * 1024 - 12; before <= 256 * 1024; before++)
      expect(search({ text: 'οδος😀ä' }, `${'x'.repeat(before)}ΟΔΟΣ😀Äx`).result).toBe(true);
  });

  it.each([
    ['a.0.b', '19.9', '{"a":[{"b":19.90}]}', true],
    ['$.a[1]', 'ä"', '{"a":[0,"\\u00e4\\""]}', true],
    ['a', '{"b":[1,null]}', '{"a": { "b": [1, null] }}', true],
    ['a.length', '2', '{"a":[[1,2,3],{}]}', true],
    ['id', '1234567890123456789', '{"id":1234567890123456788}', false],
    ['a.b', '1', '{"a":{"b":1},"a":{}}', false],
    ['b', '1', '{"a":{"b":1}}', false],
    ['a', '1', '{"a":1', false],
  ])('compares the field %s with %s in %s', (path, value, body, matches) => {
    expect(search({ fields: { [path]: value } }, body).result).toBe(matches);
  });

  it('reads a property by its name, but not the times and counts by their text', () => {
    const rest = { properties: { 'correlation-id': 'Req-1', timestamp: '1700' }, searchTexts: ['Req-1'] };
    const filters = [{ text: 'req-1' }, { attributes: { timestamp: '1700' } }, { text: '1700' }];
    expect(filters.map((filter) => search(filter, '', rest).result)).toEqual([true, true, false]);
  });
});

describe('the JSON scanner', () => {
  it('agrees with JSON.parse on every document that differs from a valid one in one place', () => {
    const valid = '{"a":[1,{"b":"x\\n\\u00e4"},[],{}], "c":-1.5e3,"d":null}';
    for (let at = 0; at <= valid.length; at++)
      for (const put of ['', ...'{}[],:"\\ 0a\n'.split('')])
        for (const skip of [0, 1]) {
          const text = valid.slice(0, at) + put + valid.slice(at + skip);
          let expected: unknown;
          try {
            expected = (JSON.parse(text) as { a?: { b?: unknown }[] }).a?.[1]?.b;
          } catch {
            expected = undefined;
          }
          const span = finish(findJsonValue(Buffer.from(text), ['a', '1', 'b'])).result;
          expect([text, span && JSON.parse(text.slice(span.start, span.end))]).toEqual([text, expected]);
        }
  });
});
