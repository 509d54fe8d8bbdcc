import { describe, expect, it } from 'vitest';
import * as v from 'valibot';
import {
  alsoAt,
  choiceSetting,
  declarationsSetting,
  listSetting,
  portSetting,
  setting,
  switchSetting,
  textSetting,
  wholeSetting,
} from '../../input/schemas/settings.ts';
import { filledText, structure, tableOf } from '../../input/schemas/shapes.ts';
import { ConfigError, loadConfig, type Loaded } from './load.ts';
import { settingsOf } from './setting.ts';
import { environmentSource, flagSource } from './source.ts';
import { yamlSource } from './yaml-source.ts';

const schema = v.object({
  host: textSetting('0.0.0.0', 'Address.'),
  connectors: v.object({
    aws: v.object({
      enable: switchSetting(''),
      port: portSetting(4566, ''),
      accountId: textSetting('000000000000', ''),
      secretKey: textSetting('', '', { secret: true }),
    }),
  }),
  log: v.object({ format: choiceSetting(['auto', 'json'], 'auto', '') }),
  grpc: alsoAt(
    v.object({ port: wholeSetting([0], 1, ''), bodyLimit: v.optional(v.number(), 2) }),
    'connectors.grpc',
  ),
  keys: listSetting(structure({ id: v.string(), key: v.pipe(v.string(), v.minLength(3)) }), '', {
    secret: true,
  }),
  aliases: listSetting(structure({ alias: v.string(), channel: v.string() }), ''),
  queues: declarationsSetting(
    structure({ name: filledText, limits: v.optional(tableOf(v.number()), {}) }),
    '',
  ),
});
const settings = settingsOf(schema);

interface Given {
  flags?: Record<string, unknown>;
  environment?: Record<string, string>;
  yaml?: string;
}

function load({ flags = {}, environment = {}, yaml = '' }: Given): Loaded<v.InferOutput<typeof schema>> {
  return loadConfig(schema, [
    flagSource(new Map(Object.entries(flags))),
    environmentSource(environment),
    yamlSource('polymq.yaml', yaml, settings),
  ]);
}

function problemsOf(given: Given): readonly string[] {
  try {
    load(given);
  } catch (error) {
    if (error instanceof ConfigError) return error.problems;
    throw error;
  }
  return [];
}

describe('settings of a schema', () => {
  it('take a unit where they count bytes, and only there', () => {
    expect(load({ environment: { GRPC_BODY_LIMIT: '2M' } }).config.grpc.bodyLimit).toBe(2 << 20);
    expect(load({ yaml: 'grpc: { bodyLimit: 64 KiB }' }).config.grpc.bodyLimit).toBe(64 << 10);
    expect(problemsOf({ environment: { GRPC_PORT: '2K', GRPC_BODY_LIMIT: '2X' } })).toHaveLength(2);
  });

  it('have an environment name, a flag and a key derived from their place', () => {
    const setting = settings.find(({ key }) => key === 'connectors.aws.accountId');
    expect(setting).toMatchObject({
      environment: 'CONNECTORS_AWS_ACCOUNT_ID',
      flag: '--connectors-aws-account-id',
      kind: 'text',
      defaultValue: '000000000000',
    });
  });

  it('know their kind, bounds and secrecy', () => {
    const byKey = new Map(settings.map((setting) => [setting.key, setting]));
    expect(byKey.get('connectors.aws.port')).toMatchObject({ kind: 'number', bounds: '0–65535' });
    expect(byKey.get('connectors.aws.secretKey')?.secret).toBe(true);
    expect(byKey.get('log.format')).toMatchObject({ kind: 'choice', choices: ['auto', 'json'] });
    expect(byKey.get('aliases')?.kind).toBe('pairs');
    expect(byKey.get('host')?.description).toBe('Address.');
  });
});

describe('precedence', () => {
  const yaml = 'connectors:\n  aws:\n    port: 1\n';

  it('falls back to the default', () => {
    const { config, origins } = load({});
    expect(config.connectors.aws.port).toBe(4566);
    expect(origins.get('connectors.aws.port')).toBe('default');
  });

  it('takes the file over the default', () => {
    expect(load({ yaml }).config.connectors.aws.port).toBe(1);
  });

  it('takes the environment over the file', () => {
    const { config, origins } = load({ yaml, environment: { CONNECTORS_AWS_PORT: '2' } });
    expect(config.connectors.aws.port).toBe(2);
    expect(origins.get('connectors.aws.port')).toBe('environment');
  });

  it('takes the flag over all', () => {
    const { config } = load({
      yaml,
      environment: { CONNECTORS_AWS_PORT: '2' },
      flags: { 'connectors.aws.port': '3' },
    });
    expect(config.connectors.aws.port).toBe(3);
  });

  it('takes port 0 as a value and an empty variable as none', () => {
    expect(load({ environment: { CONNECTORS_AWS_PORT: '0' } }).config.connectors.aws.port).toBe(0);
    expect(load({ environment: { CONNECTORS_AWS_PORT: '' } }).config.connectors.aws.port).toBe(4566);
  });
});

describe('a group with a second place', () => {
  it('is read from either, by the variable and in the file; its own name wins', () => {
    const other = { CONNECTORS_GRPC_PORT: '5' };
    expect(load({ environment: other }).config.grpc.port).toBe(5);
    expect(load({ environment: { ...other, GRPC_PORT: '' } }).config.grpc.port).toBe(5);
    expect(load({ environment: { ...other, GRPC_PORT: '6' } }).config.grpc.port).toBe(6);
    const yaml = 'connectors:\n  grpc:\n    port: 7\n    bodyLimit: 8\n';
    expect(load({ yaml }).config.grpc).toEqual({ port: 7, bodyLimit: 8 });
    expect(load({ yaml: `${yaml}grpc:\n  port: 9\n` }).config.grpc).toEqual({ port: 9, bodyLimit: 8 });
  });

  it('is named in problems as it was written', () => {
    expect(problemsOf({ environment: { CONNECTORS_GRPC_PORT: 'x' } })[0]).toMatch(/^CONNECTORS_GRPC_PORT: /);
    expect(problemsOf({ yaml: 'connectors:\n  grpc:\n    port: x\n' })[0]).toMatch(
      /^connectors\.grpc\.port \(polymq\.yaml:3\): /,
    );
    expect(problemsOf({ yaml: 'connectors:\n  grpc:\n    pork: 1\n' })[0]).toContain('is not a setting');
  });
});

describe('values as text', () => {
  it.each([
    ['true', true],
    ['1', true],
    ['YES', true],
    ['off', false],
    ['0', false],
  ])('reads %j as %j', (text, value) => {
    expect(load({ environment: { CONNECTORS_AWS_ENABLE: text } }).config.connectors.aws.enable).toBe(value);
  });

  it('reads aliases from one line', () => {
    expect(load({ environment: { ALIASES: 'a.b=c.d, e=f' } }).config.aliases).toEqual([
      { alias: 'a.b', channel: 'c.d' },
      { alias: 'e', channel: 'f' },
    ]);
  });

  it('names the halves of a pair as the list does, and keeps equals signs of the second', () => {
    expect(load({ environment: { KEYS: 'AK=a/b+c==,B=xyz' } }).config.keys).toEqual([
      { id: 'AK', key: 'a/b+c==' },
      { id: 'B', key: 'xyz' },
    ]);
    expect(load({ yaml: 'keys:\n  - { id: A, key: xyz }\n' }).config.keys).toEqual([{ id: 'A', key: 'xyz' }]);
    expect(problemsOf({ environment: { KEYS: 'hunter2' } })).toEqual([
      'KEYS: must be a list such as id=key,id=key, not the given value',
    ]);
    expect(problemsOf({ environment: { KEYS: 'A=x' } })[0]).not.toMatch(/A=x/);
  });

  it('reads aliases from the file', () => {
    const yaml = 'aliases:\n  - { alias: a, channel: b }\n';
    expect(load({ yaml }).config.aliases).toEqual([{ alias: 'a', channel: 'b' }]);
  });
});

describe('declarations', () => {
  const yaml = 'queues:\n  - name: a\n  - name: b\n    limits:\n      most: many\n  - nam: c\n';

  it('are structures in the file and JSON elsewhere', () => {
    expect(load({ yaml: 'queues:\n  - name: a\n    limits: { most: 3 }\n' }).config.queues).toEqual([
      { name: 'a', limits: { most: 3 } },
    ]);
    expect(load({ environment: { QUEUES: '[{"name":"a"}]' } }).config.queues).toEqual([
      { name: 'a', limits: {} },
    ]);
    expect(problemsOf({ environment: { QUEUES: 'a' } })).toEqual([]);
    expect(problemsOf({ environment: { QUEUES: '[a' } })).toEqual([expect.stringContaining('QUEUES: ')]);
  });

  it('are refused by the place that is wrong, with its line', () => {
    expect(problemsOf({ yaml })).toEqual([
      'queues[2].nam (polymq.yaml:6): unknown key. Did you mean name?',
      expect.stringMatching(/^queues\[1\]\.limits\.most \(polymq\.yaml:5\): /),
      expect.stringMatching(/^queues\[2\]\.name \(polymq\.yaml:6\): /),
    ]);
    expect(problemsOf({ environment: { QUEUES: '[{}]' } })[0]).toMatch(/^QUEUES\[0\]\.name: /);
  });
});

describe('problems', () => {
  it.each(['abc', '70000', '-1', '1.5', '0x10', 'NaN'])('refuses port %j and names the variable', (text) => {
    expect(problemsOf({ environment: { CONNECTORS_AWS_PORT: text } })).toEqual([
      `CONNECTORS_AWS_PORT: must be a whole number (0–65535), not "${text}"`,
    ]);
  });

  it('names the flag', () => {
    expect(problemsOf({ flags: { 'connectors.aws.enable': 'maybe' } })).toEqual([
      '--connectors-aws-enable: must be true or false, not "maybe"',
    ]);
  });

  it('names the key, the file and the line', () => {
    expect(problemsOf({ yaml: 'host: here\nconnectors:\n  aws:\n    port: lots\n' })).toEqual([
      'connectors.aws.port (polymq.yaml:4): must be a whole number (0–65535), not "lots"',
    ]);
  });

  it('refuses unknown keys of the file, with their line', () => {
    expect(problemsOf({ yaml: 'connectors:\n  aws:\n    prot: 1\nconectors: {}\n' })).toEqual([
      'polymq.yaml:3: connectors.aws.prot is not a setting. Did you mean connectors.aws.port?',
      'polymq.yaml:4: conectors is not a setting. Did you mean connectors?',
    ]);
  });

  it('refuses a group that is no group, broken YAML and doubled keys', () => {
    expect(problemsOf({ yaml: 'connectors: 5\n' })[0]).toMatch(/connectors must hold settings/);
    expect(problemsOf({ yaml: '{ a: [\n' })[0]).toMatch(/^polymq\.yaml:1: not valid YAML/);
    expect(problemsOf({ yaml: 'host: a\nhost: b\n' })[0]).toMatch(/unique/);
  });

  it('keeps the leading zeros of an unquoted id', () => {
    const { config } = load({ yaml: 'connectors:\n  aws:\n    accountId: 000000000123\n' });
    expect(config.connectors.aws.accountId).toBe('000000000123');
  });

  it('lists all problems at once', () => {
    expect(problemsOf({ environment: { CONNECTORS_AWS_PORT: 'x', LOG_FORMAT: 'xml' } })).toEqual([
      'CONNECTORS_AWS_PORT: must be a whole number (0–65535), not "x"',
      expect.stringMatching(/^LOG_FORMAT: /),
    ]);
  });

  it('never shows a secret', () => {
    const secret = v.object({
      key: setting(v.pipe(v.string(), v.maxLength(3)), '', '', { secret: true }),
    });
    expect(() => loadConfig(secret, [environmentSource({ KEY: 'hunter2' })])).toThrow(/the given value/);
    expect(() => loadConfig(secret, [environmentSource({ KEY: 'hunter2' })])).not.toThrow(/hunter2/);
  });
});
