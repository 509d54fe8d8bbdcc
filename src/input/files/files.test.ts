import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { conform } from './conform.ts';
import { decodeText } from './encoding.ts';
import { parseJson } from './json.ts';
import { ContentError } from './problem.ts';
import { pemIn, readCredentialFile, readPemFile, readSharedSecretFile, readTextFile } from './read-file.ts';
import { escapeVariables, expandVariables } from './variables.ts';
import { parseYaml } from './yaml.ts';

function errorOf(read: () => unknown): string {
  try {
    read();
  } catch (error) {
    if (error instanceof ContentError) return error.inFile('f');
    throw error;
  }
  return 'no error';
}

function fileWith(content: Buffer | string): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const path = join(folder.path, 'file');
  writeFileSync(path, content);
  return path;
}

describe('decodeText', () => {
  const text = 'team: „Gruß“ Müller’s 5 €\nnext: 1\n';
  const windows = text.replaceAll('\n', '\r\n');

  it.each([
    ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${windows}`)],
    ['CR line endings', Buffer.from(text.replaceAll('\n', '\r'))],
  ])('reads %s', (_what, bytes) => {
    expect(decodeText(bytes)).toBe(text);
  });

  it.each([
    ['UTF-16 LE', Buffer.from(`\ufeff${windows}`, 'utf16le'), 1],
    ['UTF-16 BE', Buffer.from(`\ufeff${windows}`, 'utf16le').swap16(), 1],
    ['UTF-16 LE without a byte order mark', Buffer.from('a: 1\n', 'utf16le'), 1],
    ['UTF-16 BE without a byte order mark', Buffer.from('a: 1\n', 'utf16le').swap16(), 1],
    ['Windows-1252', Buffer.from('a: 1\r\nteam: M\xfcller\r\n', 'latin1'), 2],
    [
      'UTF-16 that was appended to UTF-8',
      Buffer.concat([Buffer.from(text), Buffer.from('a: 1\n', 'utf16le')]),
      3,
    ],
  ])('refuses %s, and names the file, the line and the remedy', (_what, bytes, line) => {
    const path = fileWith(bytes);
    const remedy = 'the file is not UTF-8 text. Save it as UTF-8. In Windows PowerShell';
    for (const read of [readTextFile, readCredentialFile])
      expect(() => read('KEY', path)).toThrow(`KEY: ${path}:${line}: ${remedy}`);
    expect(() => readPemFile('KEY', path)).toThrow(`KEY: ${path} is not in PEM format: ${remedy}`);
    expect(readSharedSecretFile('KEY', path)).toEqual({
      secret: bytes,
      warning: expect.stringContaining(remedy),
    });
  });
});

describe('credential files', () => {
  const pem = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';

  it('are read with a byte order mark and CRLF', () => {
    const saved = (text: string): string => fileWith(`\ufeff${text.replaceAll('\n', '\r\n')}`);
    expect(readPemFile('CA', saved(pem))).toBe(pem);
    expect(readPemFile('CA', saved(`${pem}\ufeff${pem}`))).toBe(pem + pem);
    expect(readCredentialFile('TOKEN', saved('abc\n\n'))).toBe('abc');
  });

  it('accept PEM that is indented, base64-encoded or on one line', () => {
    for (const text of [pem.replace(/^(?=.)/gm, '  '), btoa(pem), pem.replaceAll('\n', '\\n')])
      expect(pemIn(text)).toBe(pem);
  });

  it.each([readPemFile, readCredentialFile, readSharedSecretFile])('must not be empty: %#', (read) => {
    for (const content of ['', '\r\n', '\ufeff\r\n'])
      expect(() => read('KEY', fileWith(content))).toThrow(/^KEY: .* is empty/);
  });

  it('say how to convert a DER file', () => {
    expect(() => readPemFile('CA', fileWith(Buffer.from([0x30, 0x82, 3, 0, 0])))).toThrow(
      /not in PEM format.*openssl/,
    );
  });
});

describe('parseYaml', () => {
  const valueOf = (text: string): unknown => conform('any', parseYaml(text).value).value;

  it('lets own keys win over merged ones, and earlier merged maps over later ones', () => {
    const text = 'a: &a { x: 1, y: 1 }\nb: &b { y: 2, z: 2 }\nc:\n  x: 3\n  <<: [*a, *b]\n';
    expect(valueOf(text)).toMatchObject({ c: { x: 3, y: 1, z: 2 } });
    expect(parseYaml(text).lineOf(['c', 'z'])).toBe(2);
  });

  it('keeps digits that a number would lose', () => {
    expect(valueOf('[007, 12345678901234567890, 7, 0, 1.5, no]')).toEqual([
      '007',
      '12345678901234567890',
      7,
      0,
      1.5,
      'no',
    ]);
  });

  it('ignores empty documents', () => {
    expect(valueOf('---\na: 1\n---\n')).toEqual({ a: 1 });
    expect(valueOf('# nothing\n')).toBeUndefined();
  });

  it.each([
    ['a:\n\tb: hunter2\n', /^f:2: .*tab/],
    ['a:\n\u00a0\u00a0b: hunter2\n', /^f:2: .*no-break spaces/],
    ['a: 1\nb: 2\na: hunter2\n', /^f:3: the key a is already set on line 1/],
    ['a: 1\nb: *hunter2\n', /^f:2: unknown alias.*single quotes/],
    ['a: 1\nb: !hunter2\n', /^f:2: .*YAML tag/],
    ['a: 1\nb: &hunter2\n', /^f:2: .*anchor.*single quotes/],
    ['a: 1\nb: @hunter2\n', /^f:2: .*single quotes/],
    ['a: 1\nb: "C:\\hunter2"\n', /^f:2: .*backslash/],
    ['a: 1\nb: {{ hunter2 }}\n', /^f:2: .*template/],
    ['a: 1\n---\nb: hunter2\n', /^f:2: a second YAML document/],
    ['a: &a\n  b: *a\n', /^f:2: unknown alias/],
    ['```yaml\na: hunter2\n```\n', /^f:1: .*Markdown code fence/],
    ['a: 1\nb:\u00a0hunter2\n', /^f:2: .*no-break spaces/],
    ['<<: hunter2\n', /^f:1: the merge key/],
  ])('explains %j without quoting it', (text, message) => {
    const error = errorOf(() => parseYaml(text));
    expect(error).toMatch(message);
    expect(error).not.toContain('hunter2');
  });

  it('refuses aliases that multiply without end', () => {
    const levels = Array.from({ length: 30 }, (_, n) => `a${n + 1}: &a${n + 1} [*a${n}, *a${n}]`);
    expect(errorOf(() => parseYaml(['a0: &a0 x', ...levels].join('\n')))).toMatch(/Use fewer aliases/);
  });
});

describe('expandVariables', () => {
  const environment = { A: 'x: #${B}', N: '5', EMPTY: '' };
  const expand = (yaml: string) => expandVariables(parseYaml(yaml).value, environment);

  it.each([
    ['${A}', 'x: #${B}'],
    ['{ a: ${N}, b: "${N}", c: [q-${N}] }', { a: 5, b: '5', c: ['q-5'] }],
    ['[${B:-http://b:1}, ${EMPTY:-e}, ${B:-${N}}, "${B:-}"]', ['http://b:1', 'e', 5, '']],
    ['$${B}', '${B}'],
    ['a # ${B}', 'a'],
    ['pa$$word $N ^a$ ${aws:username} ${AWS::Region}', 'pa$$word $N ^a$ ${aws:username} ${AWS::Region}'],
    ['javascriptUdf: { code: "`${b}`" }', { javascriptUdf: { code: '`${b}`' } }],
  ])('reads %s', (yaml, expected) => {
    const { value, problems } = expand(yaml);
    expect(problems).toEqual([]);
    expect(conform('any', value).value).toEqual(expected);
  });

  it.each([
    ['${B}', 'B is not set'],
    ['${B:?needed}', 'B is not set'],
    ['${EMPTY}', 'EMPTY is empty'],
    ['${PORT-1}', 'unsupported form'],
    ['${PORT', 'unsupported form'],
  ])('refuses %s', (reference, text) => {
    expect(expand(`a: ${reference}`).problems).toEqual([
      { path: ['a'], text: expect.stringContaining(text) },
    ]);
  });

  it('undoes escapeVariables', () => {
    const value = { '${K}': ['${B}', '$${B}', '$$'] };
    expect(expandVariables(escapeVariables(value), {})).toEqual({ value, problems: [] });
  });
});

describe('parseJson', () => {
  it('accepts comments and trailing commas, and leaves strings alone', () => {
    expect(parseJson('{ // one\n "a": ["http://x/*,]", ], /* two */ }')).toEqual({ a: ['http://x/*,]'] });
  });

  it.each([
    ['{\n"a": "hunter2"\n"b": 1}', /^f:3: .*expected a comma/],
    ['{\n"a": hunter2}', /^f:2: .*expected a value/],
    ["{\n'a': 1}", /^f:2: .*double quotes/],
    ['{"a": [],\n"b": [\n', /^f:2: .*ends too early/],
    ['{}\n{}', /^f:2: .*more text/],
  ])('gives the line of the mistake in %j', (text, message) => {
    const error = errorOf(() => parseJson(text));
    expect(error).toMatch(message);
    expect(error).not.toContain('hunter2');
  });
});

describe('limits on files', () => {
  it('refuse deep JSON', () => {
    expect(() => parseJson('['.repeat(257) + ']'.repeat(257))).toThrow(/nested more than 256 levels/);
  });

  it.skipIf(process.platform === 'win32')('refuse a file that never ends', () => {
    expect(() => readTextFile('--config', '/dev/zero')).toThrow(/is larger than \d+ bytes/);
  });
});
