// Runs the blocks of one page in order, in one shell, as a reader would.
import { spawnSync } from 'node:child_process';
import { stripVTControlCharacters } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { watchOutput } from '../support/harness/internal-errors.ts';
import type { Block } from './blocks.ts';
import { isRunHere, planPage, type PlannedBlock, type Recipe } from './plan.ts';
import { canSandbox, Sandbox } from './sandbox.ts';

const COMMAND_MS_MAX = 300_000;
/** Commands that run until Ctrl-C. */
const SERVER = /\b(polymq (dev|serve)|npm start|npm run dev)\b/;
const WATCHER = /^polymq (tail|trace) .*--(watch|follow)/;
/** The broker only warns of a misspelt variable. */
const IGNORED_VARIABLE = 'is not a setting';
/** Ids, times and durations, which differ from run to run. */
const VARIABLE_TEXT = /…|[\da-f]{8}-[\da-f-]{27}|\d{4}-\d\d-\d\dT[\d:.]+Z|[\d.]+ m?s\b/;

const squeeze = (text: string): string => text.replace(/\s+/g, ' ').trim();
const withoutComment = (command: string): string => command.replace(/(^|\s)#\s.*/g, '');

/** Splits a script where Bash finds a command complete. */
function commandsOf(script: string): string[] {
  const commands: string[] = [];
  let pending = '';
  for (const line of script.split('\n')) {
    pending += `${line}\n`;
    if (line.endsWith('\\') || spawnSync('bash', ['-n'], { input: pending }).stderr.length > 0) continue;
    if (withoutComment(pending).trim() !== '') commands.push(pending.trim());
    pending = '';
  }
  return pending === '' ? commands : [...commands, pending];
}

function expectOutput(printed: string, shown: string): void {
  for (const line of shown.split('\n'))
    for (const part of line.split(VARIABLE_TEXT)) expect(squeeze(printed)).toContain(squeeze(part));
}

function applyDiff(text: string, diff: string): string {
  const side = (omitted: string): string =>
    diff.replaceAll(new RegExp(`^[${omitted}].*\n`, 'gm'), '').replaceAll(/^./gm, '');
  expect(text).toContain(side('+'));
  return text.replace(side('+'), () => side('-'));
}

class PageRun {
  readonly #sandbox = new Sandbox();
  /** Background processes go on writing to these. */
  readonly #logs: string[] = [];
  #printed = '';

  async has(needs: readonly string[] = []): Promise<boolean> {
    return (await this.#sandbox.run(`has ${needs.join(' ')}`)).status === 0;
  }

  async script(script = '', fails = false): Promise<string> {
    let printed = '';
    for (const command of commandsOf(script)) printed += await this.#command(command, fails);
    return printed;
  }

  async block(plan: PlannedBlock): Promise<void> {
    const code = Object.entries(plan.replace ?? {}).reduce(
      (text, [from, to]) => text.replaceAll(from, () => to),
      plan.block.code,
    );
    await this.script(plan.before);
    const printed = await this.#execute(plan, code);
    this.#printed = printed;
    const checked = await this.script(plan.after);
    expect(printed + checked).toContain(plan.prints ?? '');
  }

  async end(): Promise<void> {
    const lines = this.#logs.flatMap((log) => this.#sandbox.read(log).split('\n'));
    await this.#sandbox.remove();
    for (const line of lines) watchOutput(line);
  }

  async #execute(plan: PlannedBlock, code: string): Promise<string> {
    switch (plan.kind) {
      case 'commands':
        return this.script(code, plan.fails);
      case 'session': {
        const [command = '', ...shown] = code.slice('$ '.length).split('\n');
        expectOutput(await this.script(command), shown.join('\n'));
        return '';
      }
      case 'output':
        expectOutput(this.#printed, code);
        return '';
      case 'diff':
        await this.#save(plan.file!, applyDiff(await this.script(`cat ${plan.file!}`), code));
        return '';
      case 'file':
        return this.#runFile(plan, code);
    }
  }

  async #runFile(plan: PlannedBlock, code: string): Promise<string> {
    await this.#save(plan.file!, plan.within?.replace('BLOCK', () => code) ?? code);
    const printed = await this.script(plan.run, plan.fails);
    if (plan.run !== undefined)
      for (const [, comment] of code.matchAll(/console\.log.* \/\/ (.+)/g))
        expect(printed).toContain(comment);
    if (plan.block.language === 'yaml') {
      const expected = plan.warns === undefined ? [] : [expect.stringContaining(plan.warns)];
      expect(printed.split('\n').filter((line) => /\b(WARN|ERROR|warning:)/.test(line))).toEqual(expected);
    }
    return printed;
  }

  async #save(file: string, text: string): Promise<void> {
    await this.script(`FILE=${file}; install -D -m 644 ${this.#sandbox.share(text)} "$FILE"`);
  }

  async #command(command: string, fails: boolean): Promise<string> {
    const sandbox = this.#sandbox;
    const log = sandbox.share();
    this.#logs.push(log);
    const bare = withoutComment(command);
    let call = command;
    if (SERVER.test(bare) && !bare.endsWith('&')) call = `start_server ${sandbox.share(command)} ${log}`;
    if (WATCHER.test(bare)) call = `watch_briefly ${sandbox.share(command)}`;
    const timer = setTimeout(() => void sandbox.kill(), COMMAND_MS_MAX);
    try {
      const { status, output } = await sandbox.run(call, log);
      expect(status !== 0, `\`${command}\` has the exit code ${status}`).toBe(fails);
      expect(output).not.toContain(IGNORED_VARIABLE);
      return stripVTControlCharacters(output);
    } finally {
      clearTimeout(timer);
      console.log(`$ ${command}\n${sandbox.read(log).slice(-4000)}`);
    }
  }
}

/** One test for each block that runs here. */
export function describePages(
  pages: readonly string[],
  recipes: Readonly<Record<string, Recipe>>,
  readBlocks: (page: string) => readonly Block[],
): void {
  const isPossible = canSandbox();
  for (const page of pages) {
    const recipe = recipes[page] ?? {};
    const planned = planPage(readBlocks(page), recipe).planned.filter(isRunHere);
    if (planned.length === 0) continue;
    const usesBroker = planned.some(({ block }) => block.language !== 'yaml');
    const { setUp = usesBroker ? 'polymq dev' : '', needs } = recipe;

    describe.runIf(isPossible)(page, { timeout: 3 * COMMAND_MS_MAX }, () => {
      let run: PageRun | undefined;
      let isSetUp: Promise<unknown> | undefined;
      afterAll(() => run?.end());

      for (const plan of planned)
        it(`line ${plan.block.line}: ${plan.block.code.split('\n')[0]!.slice(0, 60)}`, async (context) => {
          run ??= new PageRun();
          const wanted = [...(needs ?? []), ...(plan.needs ?? [])];
          if (!(await run.has(wanted))) context.skip(`It needs ${wanted.join(', ')}`);
          await (isSetUp ??= run.script(setUp));
          await run.block(plan);
        });
    });
  }
}
