import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ContentError } from '../../../../input/files/problem.ts';
import { parseHocon } from './index.ts';

const read = (text: string) => parseHocon({ path: 'a.conf', text }, { PORT: '7' }, () => undefined);

describe('HOCON', () => {
  it.for([
    ['a = 007 # note\r\nb: 10 seconds, c = null // note', { a: '007', b: '10 seconds', c: null }],
    ['{ "a.fifo" { b = "null" }, }', { 'a.fifo': { b: 'null' } }],
    ['a.b = 1\na\n{ c = 2 }\na.b = 3', { a: { b: '3', c: '2' } }],
    ['a = """x\n"y""""\nb = "\\u0041"', { a: 'x\n"y"', b: 'A' }],
    ['a = 1\na = ${?NONE}\nb = "host:"${PORT}', { a: '1', b: 'host:7' }],
    ['a = ${b} { y = 2 }\nb { x = ${c} }\nc = 0\nc = 1', { a: { x: '1', y: '2' }, b: { x: '1' }, c: '1' }],
    ['a = [1]\na += 2\na = ${a} [3]', { a: ['1', '2', '3'] }],
    ['a { x = 1, y = ${x} }\nq-${PORT} = 1', { a: { x: '1', y: '1' }, 'q-7': '1' }],
    ['a { b = }\n}', { a: {} }],
  ] as const)('reads %j', ([text, value]) => {
    expect(read(text)).toEqual(value);
  });

  it.for([
    ['a = 1\nb {\n', 2, 'object is not closed'],
    ['a = """\n"""\nb = "x', 3, 'string is not closed'],
    ['\na = http://x', 2, "Unexpected ':'"],
    ['\n\na = "C:\\queues"', 3, 'unknown escape'],
    ['a = ${b}\nb = ${a}', 1, '${b} has no value'],
    ['\na { } b { }', 2, 'mixes text'],
    ['a = 1\na += 2', 2, 'adds to a list'],
    ['\na..b = 1', 2, 'a dot too many'],
  ] as const)('refuses %j with its line', ([text, line, cause]) => {
    expect(() => read(text)).toThrow(
      expect.objectContaining({ line, message: expect.stringContaining(cause) }),
    );
  });

  it('changes no prototype', () => {
    expect(JSON.stringify(read('__proto__.polluted = 1'))).toBe('{"__proto__":{"polluted":"1"}}');
    expect({}).not.toHaveProperty('polluted');
  });

  it('throws only ContentError for any sequence of tokens', async () => {
    const token = fc.constantFrom(...'a b. a= b+= a{ } [ ] , " ${a} ${?b} ${ \n null'.split(' '), ' ');
    const property = fc.property(fc.array(token), (tokens) => {
      try {
        read(tokens.join(''));
      } catch (error) {
        expect(error).toBeInstanceOf(ContentError);
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 3000 });
  });
});
