import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { buildInto } from '../../support/broker/built-package.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { program } from '../../support/harness/foreign.ts';

const WAIT = { timeout: 60_000, interval: 20 };

const PROMPT = 'READY:';

/** What starts each shell without the user's files, and what loads the completion as the manual says. */
const SHELLS = {
  bash: { start: `PS1=${PROMPT} bash --norc --noprofile -i`, load: 'source <(polymq completion bash)' },
  zsh: {
    start: `PS1=${PROMPT} zsh -f -i`,
    load: 'autoload -Uz compinit; compinit -u -D; source <(polymq completion zsh)',
  },
  fish: {
    start: `fish --no-config -i -C 'function fish_prompt; echo ${PROMPT}; end'`,
    load: 'polymq completion fish | source',
  },
};

const NAMES = ['space d', 'quote"s\'', 'run$(touch ran)`touch ran`', 'colon:a=b', 'bang!x\\y;z&', "tail'"];

const server = useServer({ config: { profile: 'dev', connectors: { amqp: { managementPort: 0 } } } });
const folder = temporaryFolder();
const [bin, work, record] = ['bin', 'work', 'arguments'].map((name) => join(folder.path, name)) as [
  string,
  string,
  string,
];
/** The `script` of util-linux gives a shell the terminal that its line editor needs. */
const script = program('script');

beforeAll(async () => {
  const api = new AdminApi(server());
  await api.create('sqs-queue', { name: 'orders' });
  for (const name of NAMES) await api.create('amqp-queue', { name });
  const main = join(await buildInto(folder.path), 'dist/app/main.js');
  for (const path of [bin, join(work, 'stored')]) mkdirSync(path, { recursive: true });
  for (const name of ['my settings.yaml', 'stone.txt']) writeFileSync(join(work, name), '');
  // The completion is the real one. Any other command only records the arguments that the shell gave it.
  const wrapper = `#!/bin/sh
case $1 in completion | __complete) exec '${process.execPath}' '${main}' "$@" ;; esac
printf '%s\\n' "$@" > '${record}'; echo DONE\n`;
  writeFileSync(join(bin, 'polymq'), wrapper, { mode: 0o755 });
});
afterAll(() => folder.remove());

for (const [shell, { start, load }] of Object.entries(SHELLS))
  describe.skipIf(script === undefined || program(shell) === undefined)(`Tab in ${shell}`, () => {
    let child: ChildProcessWithoutNullStreams;
    let screen = '';

    /** Types a line, and waits until the shell has run it and reads the next one. */
    async function enter(keys: string): Promise<void> {
      screen = '';
      child.stdin.write(`${keys}\r`);
      await vi.waitFor(() => expect(screen).toMatch(new RegExp(`DONE.*${PROMPT}`, 's')), WAIT);
    }

    /** The arguments that the command got. */
    async function type(keys: string): Promise<readonly string[]> {
      await enter(`polymq ${keys}`);
      return readFileSync(record, 'utf8').split('\n').slice(0, -1);
    }

    beforeAll(async () => {
      const env = {
        PATH: bin + delimiter + process.env['PATH']!,
        HOME: folder.path,
        TERM: 'xterm',
        LANG: 'C.UTF-8',
      };
      child = spawn(script!, ['--quiet', '--command', start, '/dev/null'], {
        cwd: work,
        env: { ...env, POLYMQ_API: urlOf(server(), 'api') },
      });
      child.stdout.setEncoding('utf8').on('data', (text: string) => (screen += text));
      await vi.waitFor(() => expect(screen).toContain(PROMPT), WAIT);
      await enter(`${load}; polymq`);
    });
    afterAll(async () => {
      child.kill('SIGKILL');
      await once(child, 'close');
    });

    it.each([
      ['sear\tsqs.o\t--sta\tdel\t', ['search', 'sqs.orders', '--state', 'delayed']],
      ['search q --state=del\t', ['search', 'q', '--state=delayed']],
      ['dev --only sqs,am\t', ['dev', '--only', 'sqs,amqp']],
      ['dev --config my\t', ['dev', '--config', 'my settings.yaml']],
      ['dev --config=my\t', ['dev', '--config=my settings.yaml']],
      ['store verify sto\t', ['store', 'verify', expect.stringMatching(/^stored\/?$/)]],
      ['peek my\t', ['peek', 'my']],
      ['peek --token x --api nowhere sqs.o\t', ['peek', '--token', 'x', '--api', 'nowhere', 'sqs.o']],
    ])('completes %j', async (keys, expected) => {
      expect(await type(keys)).toEqual(expected);
    });

    it.each([
      ...NAMES.flatMap((name) => ['', "'", '"'].map((quote) => [quote + name.slice(0, 3), name])),
      ['space\\ ', 'space d'],
      ['colon:', 'colon:a=b'],
      ['colon:a=', 'colon:a=b'],
    ])('turns %s into exactly the name %s', async (typed, name) => {
      expect(await type(`resources get amqp-queue ${typed}\t`)).toEqual([
        'resources',
        'get',
        'amqp-queue',
        name,
      ]);
      expect(existsSync(join(work, 'ran'))).toBe(false);
    });
  });
