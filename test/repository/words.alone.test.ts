// V8 stops optimizing regular expressions in a process that has compiled many. This scan then takes nine times as long, so it runs alone.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { describe, expect, it } from 'vitest';

const root = join(import.meta.dirname, '../..');

/**
 * Words that only this project used, each with the field's term for it. Words that also have an ordinary meaning, such as owner,
 * claim, mark, letter, site and home, are listed only in phrases that cannot have that meaning.
 */
const OLDER_WORDS: readonly (readonly [pattern: string, use: string])[] = [
  ['home partition|at home', 'controller partition'],
  ['tenures?|(claim|owner) of (a|the) partition|partition owners?|watch claims', 'leader, leadership'],
  ['depos(e|es|ed|al)', 'fenced'],
  ['candidac(y|ies)', 'partition replica'],
  ['catalog (keeper|mirror)s?', 'catalog leader, catalog follower'],
  ['post ?office', 'outbox router'],
  ['(?<!dead )letters (into|delivered)|(outbox|partition) letters?', 'outbox message'],
  ['mark message|names mark', 'fencing record'],
  ['neighbou?r(ing)? partitions?', 'peer partition'],
  ['(queue|channel) famil(y|ies)', 'grouped queue'],
  ['sub ?channels?', 'message group'],
  ['loud (groups?|tenants?)', 'noisy'],
  ['arrival faults?|(stored|copy|serve) arrivals?', 'enqueue'],
  ['hand ?outs?', 'dispatch'],
  ['give back', 'requeue, release'],
  ['bur(y|ies|ied) (a|the) messages?', 'dead-letter'],
  ['side entr(y|ies)', 'deferred batch'],
  ['unforced|forced entr(y|ies)', 'unsynced, synced'],
  ['shortages?', 'resource alarm'],
  ['(broker|security) figures', 'stats'],
  ['anew', 'again'],
];

/** Stored and wire names, and those that the manual shows, which cannot change. They are allowed in every file, in exactly this spelling. */
const FIXED_NAMES: Readonly<Record<string, string>> = {
  subChannelMarks: 'a stored queue setting',
  subChannels: 'a stored queue setting, and a field of the stats',
  perSubChannelMax: 'a field of a receive request',
  "'at-home'": "a queue of the simulation, whose name decides each seed's placement",
  "at: 'home'": 'the value of `ON_CONTROLLER` between nodes',
  use_local_subchannel_pool: "an option of gRPC's clients",
};

/** Files that must spell out older names. */
const EXEMPT_FILES: Readonly<Record<string, string>> = {
  'src/app/import/terraform/shown.ts': "It reads the field `deposed` of Terraform's state.",
  'CHANGELOG.md': 'It says what was renamed.',
  'docs/reference/upgrade-notes.md': 'It says what was renamed.',
  [relative(root, import.meta.filename).replaceAll('\\', '/')]: 'It lists the words.',
};

const RULES = OLDER_WORDS.map(([pattern, use]) => ({
  pattern: new RegExp(`(?<![a-z])(?:${pattern})(?![a-z])`),
  use,
}));
const ANY_RULE = new RegExp(OLDER_WORDS.map(([pattern]) => pattern).join('|'));
const FIXED = new RegExp(Object.keys(FIXED_NAMES).join('|'), 'g');

/** Splits identifiers at case changes, hyphens, underscores and member dots, so that they read like prose. */
function wordsOf(text: string): string {
  return text
    .replace(FIXED, '#')
    .replace(/[a-z\d](?=[A-Z])|[A-Z](?=[A-Z][a-z])/g, '$& ')
    .replace(/[-_.](?=\w)/g, ' ')
    .toLowerCase();
}

/** One line for each older word in a file's name or text, with the word to use. */
function olderWordsIn(file: string, text: string): string[] {
  const lines = wordsOf(`${file}\n${text}`).split('\n');
  return lines.flatMap((words, number) => {
    if (!ANY_RULE.test(words)) return [];
    return RULES.flatMap(({ pattern, use }) => {
      const found = pattern.exec(words)?.[0];
      return found === undefined ? [] : [`${file}:${number}: "${found}" is an older word. Use: ${use}`];
    });
  });
}

describe('the check of older words', () => {
  const files = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], {
    cwd: root,
    encoding: 'utf8',
  })
    .split('\n')
    .filter((file) => /\.(tsx?|md)$/.test(file) && !file.includes('/gen/') && existsSync(join(root, file)));
  const texts = files
    .filter((file) => !(file in EXEMPT_FILES))
    .map((file) => ({ file, text: readFileSync(join(root, file), 'utf8') }));

  it('finds none in the source, the tests and the docs', () => {
    expect(texts.flatMap(({ file, text }) => olderWordsIn(file, text))).toEqual([]);
  });

  it('has no exception that is not needed', () => {
    const unused = Object.keys(FIXED_NAMES).filter((name) => !texts.some(({ text }) => text.includes(name)));
    const missing = Object.keys(EXEMPT_FILES).filter((file) => !files.includes(file));
    expect([...unused, ...missing]).toEqual([]);
  });

  it.each([
    ['// The deposed node stops.', 'deposed', 'fenced'],
    ['onDeposed(reason);', 'deposed', 'fenced'],
    ['class SQSPostOffice {}', 'post office', 'outbox router'],
    ['const SHORTAGE_TEXT = 1;', 'shortage', 'resource alarm'],
    ['Each sub-channel is ordered.', 'sub channel', 'message group'],
    ['const { subChannels, subChannelName } = stats;', 'sub channel', 'message group'],
    ['pool.giveBack(writer);', 'give back', 'requeue, release'],
    ['broker.figures();', 'broker figures', 'stats'],
  ])('finds the planted word in %j', (line, word, use) => {
    expect(olderWordsIn('a.ts', `first line\n${line}`)).toEqual([
      `a.ts:2: "${word}" is an older word. Use: ${use}`,
    ]);
  });

  it("finds a planted word in a file's name", () => {
    expect(olderWordsIn('src/hand-out.ts', '')).toHaveLength(1);
  });

  it.each([
    "The token's claims name the owner of the topic.",
    'Dead letters into this queue are counted, and so are dead letters delivered later.',
    "The high-water mark passes Kafka's transaction markers.",
    'A page of another site, in the home directory, is deposited in a new metric family.',
    "publish(`${base}.mark`, { role: 'owner', service: 'site', letters: 0, subChannels: 0 });",
    'npm run fault -- cluster --faults kill-owner',
  ])('accepts %j', (line) => {
    expect(olderWordsIn('a.ts', line)).toEqual([]);
  });
});
