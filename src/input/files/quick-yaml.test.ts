import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ContentError } from './problem.ts';
import { quickYaml } from './quick-yaml.ts';
import { parseWithLines, parseYaml } from './yaml.ts';

const FILES = [
  'a: &a { x: 1, y: 0x1f, z: 007 }\nb: &b\n  - 1e3\n  - ~\n  - .inf\nc:\n  <<: *a\n  d: *b\n',
  "a: |\n  x\n   y\n\nb: >-\n  p\n  q\n\n  r\nc: \"a\\n\n  b\"\nd: 'it''s\n  x'\ne: p\n  q\n",
  '- a: True\r\n  b: [1, 2,\r\n   3]\r\n- ? k\r\n  : v\r\n- - x\r\n  - y # c\r\n',
  '---\na:\nb: { c: 12345678901234567890, d }\n',
  '{"a": [1.0, "\\u00e9", null], "b": {}}',
];
const TYPING_ERRORS = [
  ...Array.from(' \n\t\r:-#"\'[]{},&*|>?\\%@!\u00a0\ufeff'),
  '',
  ': ',
  '- ',
  '\n  ',
  '---\n',
  '<<: ',
];

function outcomeOf(parse: typeof parseYaml, text: string): unknown {
  try {
    const { value, anchorHolders } = parse(text);
    return { value, anchorHolders };
  } catch (error) {
    return (error as ContentError).inFile('file');
  }
}

describe('the two YAML parsers', () => {
  it.each(FILES)('both read %j', (text) => {
    expect(quickYaml(text)).toBeDefined();
    expect(outcomeOf(parseYaml, text)).toStrictEqual(outcomeOf(parseWithLines, text));
  });

  it('give the same value or the same error for a file with a typing error', async () => {
    const edits = [
      fc.constantFrom(...FILES),
      fc.nat(),
      fc.nat(2),
      fc.constantFrom(...TYPING_ERRORS),
    ] as const;
    const disputed = ['a:\r  b', 'a: "\\\n\n "', '? a\n\t', '\ufeff- a', '&a{}', ': -'];
    for (const text of disputed) expect(quickYaml(text), text).toBeUndefined();
    const property = fc.property(...edits, (file, position, removed, inserted) => {
      const at = position % file.length;
      const text = file.slice(0, at) + inserted + file.slice(at + removed);
      expect(outcomeOf(parseYaml, text)).toStrictEqual(outcomeOf(parseWithLines, text));
    });
    await fc.assert(property, { numRuns: 1_000, seed: 1 });
  });
});
