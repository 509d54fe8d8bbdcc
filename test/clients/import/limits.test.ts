import { describe, expect, it } from 'vitest';
import { polymq, written } from './rig.ts';

/** One line for each level, which gets its own number and that of the level below. */
const levels = (count: number, line: (level: number, below: number) => string): string =>
  Array.from({ length: count }, (_, below) => `${line(below + 1, below)}\n`).join('');
const nested = (open: string, inner: string, close: string, count = 20_000): string =>
  open.repeat(count) + inner + close.repeat(count);
const queueNamed = (name: string): string =>
  `Resources: { Q: { Type: AWS::SQS::Queue, Properties: { QueueName: ${name} } } }\n`;
const serverless = (custom: string): string =>
  `service: s\nresources:\n  ${queueNamed('"${self:custom.a30}"')}custom:\n  a0: x\n${custom}`;
const own = (level: number): string => `\${self:custom.a${level}}`;
const hocon = (text: string): string => `queues { q { } }\n${text}`;
const queues = (name: (below: string) => string): string =>
  `Resources:\n  Q0: { Type: AWS::SQS::Queue }\n${levels(30, (i, j) => `  Q${i}: { Type: AWS::SQS::Queue, Properties: { QueueName: ${name(`Q${j}.QueueName`)} } }`)}`;
const aliases = (first: string, count: number, value: (alias: string) => string): string =>
  `${queueNamed('q')}a0: &a0 ${first}\n${levels(count, (i, j) => `a${i}: &a${i} ${value(`*a${j}`)}`)}`;

const STEPS = /takes more than \d+ steps/;
const NESTING = /nested more than 256 levels/;

describe('polymq import', () => {
  it.for([
    ['Serverless text that doubles', serverless(levels(30, (i, j) => `  a${i}: ${own(j)}${own(j)}`)), STEPS],
    [
      'Serverless lists that double',
      serverless(levels(30, (i, j) => `  a${i}: ["${own(j)}", "${own(j)}"]`)),
      STEPS,
    ],
    [
      'a Serverless file that includes itself twice',
      serverless('  a30: ["${file(f.yml):custom}", "${file(f.yml):custom}"]'),
      /steps|levels/,
    ],
    [
      'Serverless variables that nest',
      serverless(levels(30, (i, j) => `  a${i}: ${nested('[', `"${own(j)}"`, ']', 50)}`)),
      NESTING,
    ],
    ['HOCON lists that double', hocon(`a = [1]\n${'a = ${a} ${a}\n'.repeat(40)}`), STEPS],
    ['HOCON text that doubles', hocon(`a = x\n${'a = ${a}${a}\n'.repeat(40)}`), STEPS],
    [
      'HOCON objects that double',
      hocon(`a0 { x = 1 }\n${levels(40, (i, j) => `a${i} { l = \${a${j}}, r = \${a${j}} }`)}`),
      STEPS,
    ],
    ['deep HOCON objects', hocon(nested('a{', '', '}')), NESTING],
    ['deep HOCON lists', hocon(`a = ${nested('[', '', ']')}`), NESTING],
    ['deep HOCON paths', hocon(nested('a.', 'a = 1', '')), NESTING],
    ['deep HOCON substitutions', hocon(`a = ${nested('${', 'b', '}')}`), NESTING],
    ['Fn::Sub that doubles', queues((below) => `!Sub "\${${below}}\${${below}}"`), STEPS],
    ['Fn::Join that doubles', queues((below) => `!Join ["", [!GetAtt ${below}, !GetAtt ${below}]]`), STEPS],
    [
      'Fn::Join with a long separator',
      queueNamed(`!Join [${'a'.repeat(30_000)}, !Split ["", ${'b'.repeat(30_000)}]]`),
      STEPS,
    ],
    ['escapes that double', queueNamed(nested('{ Fn::ToJsonString: [', 'x', '] }', 40)), STEPS],
    [
      'conditions in a cycle',
      `Conditions: { C: !Or [!Condition C, !Condition C] }\n${queueNamed('!If [C, a, b]')}`,
      /cycle/,
    ],
    ['aliases that double', aliases('x', 19, (alias) => `[${alias}, ${alias}]`), /values. Use fewer aliases/],
    [
      'aliases of long text',
      aliases('x'.repeat(100_000), 10, (alias) => `[${alias}, ${alias}]`),
      /characters. Use fewer/,
    ],
    ['aliases that nest', aliases('x', 10, (alias) => nested('[', alias, ']', 50)), NESTING],
    ['deep YAML', `${queueNamed('q')}a:\n${nested('- ', 'x', '')}\nb: 1`, NESTING],
    ['deep JSON', `{ "rabbit_version": "4", "queues": ${nested('[', '', ']')} }`, NESTING],
  ] as const)('refuses %s', async ([, text, message]) => {
    const { code, out, error } = await polymq(['import', written({ 'f.yml': text })]);
    expect({ code, out }).toEqual({ code: 2, out: '' });
    expect(error).toMatch(message);
  });

  it.for(['KEY = 1', 'a { KEY += 1 }', 'a = 1\nb = ${a.KEY}', '"*"KEY = 1', 'k = KEY\n${k} = 1'])(
    'does not run a HOCON key as code: %j',
    async (line) => {
      const text = hocon(line.replace('KEY', '"{hoconRan = true}"'));
      await polymq(['import', written({ 'a.conf': text })]);
      expect(globalThis).not.toHaveProperty('hoconRan');
    },
  );

  it('charges an included HOCON file to the same limit', async () => {
    const file = written({
      'a.conf': hocon('include "b"'),
      'b.conf': `a = [1]\n${'a = ${a} ${a}\n'.repeat(40)}`,
    });
    expect((await polymq(['import', file])).error).toMatch(STEPS);
  });

  it('resolves a Serverless file whose entries refer to each other through the section that includes it', async () => {
    const file = written({
      'serverless.yml': `service: s\ncustom: \${file(custom.yml)}\nresources:\n  ${queueNamed(`"${own(30)}"`)}`,
      'custom.yml': `a0: orders\n${levels(30, (i, j) => `a${i}: ${own(j)}`)}`,
    });
    expect((await polymq(['import', file])).out).toContain('name: orders');
  });
});
