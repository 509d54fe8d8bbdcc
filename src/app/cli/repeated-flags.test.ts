import type { Command, Option } from 'commander';
import { describe, expect, it } from 'vitest';
import { polymq } from '../../../test/clients/import/rig.ts';
import { ManualClock } from '../../base/clock.ts';
import { isList } from '../../ops/config/setting.ts';
import { SETTINGS } from '../settings.ts';
import { programFor } from './program.ts';

/** Pairs of values, of which each flag's parser accepts at least one. */
const SAMPLES = [
  ['one=1', 'two=2'],
  ['11', '22'],
  ['0.25', '0.5'],
  ['11gb', '22gb'],
  ['one.test', 'two.test'],
  ['2026-01-01T00:00:00Z', '2026-01-02T00:00:00Z'],
];

function samplesFor(option: Option): string[] {
  const accepts = (value: string): boolean => {
    try {
      option.parseArg?.(value, undefined);
      return true;
    } catch {
      return false;
    }
  };
  return (
    option.argChoices?.slice(0, 2) ??
    SAMPLES.find((pair) => pair.every(accepts)) ??
    expect.fail(`Add samples for ${option.flags}`)
  );
}

/** Every flag with a value, of every command of a new program. `give` parses the flag once with each value, and runs no command. */
async function allFlags() {
  let errors = '';
  const program = await programFor([], {
    environment: {},
    clock: new ManualClock(),
    out() {},
    error: (text) => (errors += text),
  });
  const below = (command: Command): Command[] => [command, ...command.commands.flatMap(below)];
  return below(program).flatMap((command) =>
    command.options
      .filter(({ required, optional, long }) => (required || optional) && long !== '--help-all')
      .map((option) => ({
        command,
        option,
        title: `${command.name()} ${option.flags}`,
        give: (...values: string[]): { value?: string; error?: string } => {
          errors = '';
          try {
            command.parseOptions(values.map((value) => `${option.long}=${value}`));
            return { value: JSON.stringify(command.getOptionValue(option.attributeName())) };
          } catch {
            return { error: errors };
          }
        },
      })),
  );
}

function takesList({ long, description, variadic }: Option): boolean {
  const setting = SETTINGS.find(({ flag }) => flag === long);
  if (setting !== undefined && (isList(setting) || setting.isCommaList)) return true;
  return variadic || /repeatable|can be repeated|comma-separated|(by|with) commas/i.test(description);
}

describe('a flag that is given twice', () => {
  it('keeps both values if it takes a list, and is otherwise kept whole or refused by its name', async () => {
    const flags = await allFlags();
    expect(flags.length).toBeGreaterThan(SETTINGS.length);
    for (const { command, option, title, give } of flags) {
      // A flag of a group and the same flag of its subcommand would each have a value.
      expect(command.commands, title).toEqual([]);
      const samples = samplesFor(option);
      const { value, error } = give(...samples);
      if (takesList(option) || error === undefined)
        for (const sample of samples) expect(value, title).toContain(sample.split('=')[0]);
      else expect(error, title).toContain(`${option.long} is given twice with different values`);
    }
  });

  it('is accepted with the same value', async () => {
    for (const { option, title, give } of await allFlags()) {
      const [sample] = samplesFor(option);
      if (option.long !== '--hosts') expect(give(sample, sample).error, title).toBeUndefined();
    }
  });

  it('is refused with two values for one name', async () => {
    const flags = (await allFlags()).filter(({ option }) => option.flags.includes('='));
    expect(flags.length).toBeGreaterThan(0);
    for (const { option, title, give } of flags)
      expect(give('one=1', 'one=2').error, title).toContain(`${option.long} one is given twice`);
  });

  it.each([
    ['--rest-enable --rest-enable false', '--rest-enable is given twice'],
    ['--token secret-1 --token secret-2', '--token is given twice'],
    [
      '--authentication-users [{"name":"a","password":"secret-1"}] --authentication-users [{"name":"a","password":"secret-2"}]',
      '--authentication-users[0] (use 2): is also declared by --authentication-users[0] (use 1)',
    ],
    ['--connectors-aws-queues a --connectors-aws-queues [', '--connectors-aws-queues: must be a list'],
  ])('ends `config %s` with the code 2, and shows no secret', async (line, message) => {
    const { code, error } = await polymq(['config', ...line.split(' ')]);
    expect([code, error]).toEqual([2, expect.stringContaining(message)]);
    expect(error).not.toContain('secret-');
  });

  it('gives a setting the entries of all its uses', async () => {
    const line = `config --connectors-aws-queues a,b --connectors-aws-queues [{"name":"c"}] --rest-enable --rest-enable true
      --aliases x=sqs.a --aliases y=sqs.b --trace-channels a --trace-channels b`;
    const { out } = await polymq(line.split(/\s+/));
    expect(out).toMatch(/queues: .*"a".*"b".*"c".*# flag/);
    expect(out).toMatch(/aliases: .*"x".*"y"/);
    expect(out).toContain('channels: "a,b"');
  });
});
