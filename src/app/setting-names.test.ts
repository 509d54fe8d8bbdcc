import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../test/support/harness/folder.ts';
import { SystemClock } from '../base/clock.ts';
import type { Setting } from '../ops/config/setting.ts';
import { runProgram } from './cli/program.ts';
import { KUBEMQ_VARIABLES } from './kubemq/variables.ts';
import { readConfig, variableNamesBySetting, type ConfigInput } from './read-config.ts';
import { valueAt } from './serving/connectors.ts';
import { SETTINGS } from './settings.ts';

type Variables = Record<string, string>;
type Two = readonly [string, string];

const SECRET = 'hunter2';
const NAMES = variableNamesBySetting();
const LOGIN = { AUTHENTICATION_ENABLE: 'true', AUTHENTICATION_JWT_CONFIG_KEY: 'key' };
/** KubeMQ's older names of the certificate count only beside these. */
const TLS_MODES = { GRPC_SECURITY_TLS_MODE: 'tls', REST_SECURITY_TLS_MODE: 'tls' };
const oidc = (name: string): string => JSON.stringify({ issuer: `https://${name}.invalid`, clientID: name });
const awsKey = (id: string): string => JSON.stringify({ accessKeyId: id, secretAccessKey: SECRET });

/** Two different values, by a setting's key or a variable's name, where its kind does not supply them. */
const VALUES: Readonly<Record<string, Two>> = {
  'authentication.oidc.issuer': ['https://a.invalid', 'https://b.invalid'],
  'connectors.aws.credentials': [`a=${SECRET}`, `b=${SECRET}`],
  'connectors.mqtt.sessions': ['[]', '[{"name":"a"}]'],
  'connectors.mqtt.sharedSubscriptions': ['[]', '[{"name":"a","filter":"a"}]'],
  'connectors.mqtt.retained': ['[]', `[{"name":"a","payload":"${SECRET}"}]`],
  'connectors.kafka.offsetsRetentionMs': ['60000', '120000'],
  CONNECTORS_KAFKA_OFFSETS_RETENTION_MINUTES: ['1', '2'],
  AUTHENTICATION_CONFIG: [oidc('a'), oidc('b')],
  CONNECTORS_AWS_CREDENTIALS_DATA: [awsKey('a'), awsKey('b')],
};
/** These two hold one value together, and have a test of their own. */
const HALVES = /^CONNECTORS_KAFKA_DEFAULT_(USER|PASS)$/;
/** Every switch that has several names must be here or end in `enable`, so that somebody has decided which value wins. */
const SWITCHES: Readonly<Record<string, 'closes when off' | 'guards nothing'>> = {
  'rest.corsAllowCredentials': 'closes when off',
  'connectors.aws.signQueueDeliveries': 'guards nothing',
};

function twoValues(setting: Setting, name: string): Two {
  const special = VALUES[name] ?? VALUES[setting.key];
  if (special !== undefined) return special;
  if (setting.kind === 'boolean') return ['true', 'false'];
  if (setting.kind === 'choice') return [setting.choices[0] ?? '', setting.choices[1] ?? ''];
  if (setting.kind === 'pairs') return [`a=${SECRET}`, `b=${SECRET}`];
  if (setting.kind !== 'number') return ['a', 'b'];
  const least = Math.max(1, Number(/\d+/.exec(setting.bounds)?.[0] ?? 1));
  return [String(least), String(least + 1)];
}

function closesWhenOff({ kind, key }: Setting): boolean {
  if (kind !== 'boolean') return false;
  const rule = /enable$/i.test(key) ? 'closes when off' : SWITCHES[key];
  if (rule === undefined) throw new Error(`Say in SWITCHES whether ${key} guards a port`);
  return rule === 'closes when off';
}

function written(text: string): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const file = join(folder.path, 'polymq.yaml');
  writeFileSync(file, text);
  return file;
}

/** As an offline command, which checks no combination of settings. */
async function read(key: string, environment: Variables, input: Partial<ConfigInput> = {}) {
  const all = { ...TLS_MODES, ...environment };
  const loaded = await readConfig({
    flags: new Map(),
    environment: all,
    all: false,
    isOffline: true,
    ...input,
  });
  const warnings = loaded.warnings.filter((line) => !line.includes('has no effect without'));
  return { value: valueAt(loaded.config, key.split('.')), warnings };
}

function pairsOf(names: readonly string[]): Two[] {
  return names.flatMap((first, at) => names.slice(at + 1).map((second): Two => [first, second]));
}

const CASES = SETTINGS.flatMap((setting) => [
  ...pairsOf((NAMES.get(setting.key) ?? []).filter((name) => !HALVES.test(name))).map((names) => ({
    setting,
    names,
    give: (values: Variables) => read(setting.key, values),
  })),
  ...pairsOf([setting.key, ...setting.otherKeys]).map((names) => ({
    setting,
    names,
    give: (values: Variables) => read(setting.key, {}, { files: [written(JSON.stringify(values))] }),
  })),
]);

describe('two names of one setting', () => {
  it("are all listed, with KubeMQ's", () => {
    const listed = new Set([...NAMES.values()].flat());
    const rows = Object.values(KUBEMQ_VARIABLES).flat();
    const readNames = rows.flatMap((row) => (row.kind === 'unsupported' ? [] : row.names));
    expect(readNames.filter((name) => !listed.has(name))).toEqual([]);
    expect(NAMES.get('rest.port')).toEqual(['REST_PORT', 'CONNECTORS_REST_PORT', 'CONNECTORS_HTTP_PORT']);
  });

  it.for(CASES.map((one) => [...one.names, one] as const))(
    '%s and %s warn only if they disagree',
    async ([, , one]) => {
      const { setting, names, give } = one;
      const [first, second] = names;
      const text = (name: string, at: number): Variables => ({ [name]: twoValues(setting, name)[at] ?? '' });
      for (const at of [0, 1]) {
        expect((await give({ ...text(first, at), ...text(second, at) })).warnings).toEqual([]);

        const alone = [(await give(text(first, at))).value, (await give(text(second, 1 - at))).value];
        const winner = closesWhenOff(setting) ? alone.indexOf(false) : 0;
        const { value, warnings } = await give({ ...text(second, 1 - at), ...text(first, at) });
        expect(value).toEqual(alone[winner]);
        expect(warnings).toHaveLength(1);
        const warning = warnings.join().replaceAll(/ \([^)]*\)/g, '');
        expect(warning).toContain(`. ${names[winner]} counts`);
        expect(warning).not.toContain(SECRET);
        for (const [index, name] of names.entries()) {
          const isShown = !setting.secret && !Array.isArray(alone[index]);
          expect(warning.replaceAll('"', '')).toContain(` ${name} is ${isShown ? String(alone[index]) : ''}`);
        }
      }
    },
  );

  it.each<[string, Variables, unknown]>([
    ['rest.corsAllowOrigins', { REST_CORS_ALLOW_ORIGINS: '*', CONNECTORS_REST_CORS_ALLOW_ORIGINS: 'a' }, 'a'],
    [
      'rest.corsAllowOrigins',
      { REST_CORS_ALLOW_ORIGINS: 'auto', CONNECTORS_HTTP_CORS_ALLOW_ORIGINS: 'a' },
      'a',
    ],
    [
      'connectors.mqtt.users',
      { CONNECTORS_MQTT_USERS: '[]', CONNECTORSMQTT_USERS: `a=${SECRET}` },
      [{ name: 'a', password: SECRET }],
    ],
    [
      'connectors.kafka.users',
      {
        CONNECTORS_KAFKA_USERS: '[]',
        CONNECTORS_KAFKA_DEFAULT_USER: 'a',
        CONNECTORS_KAFKA_DEFAULT_PASS: SECRET,
      },
      [{ name: 'a', password: SECRET }],
    ],
  ])('let the value of %s win that guards a port', async (key, environment, expected) => {
    const { value, warnings } = await read(key, environment);
    expect(value).toEqual(expected);
    expect(warnings).toEqual([expect.stringContaining('closes or guards a port')]);
    expect(warnings.join()).not.toContain(SECRET);
  });

  it('give one warning for three names', async () => {
    const environment = { REST_PORT: '1', CONNECTORS_REST_PORT: '2', CONNECTORS_HTTP_PORT: '3' };
    const { value, warnings } = await read('rest.port', environment);
    expect(value).toBe(1);
    expect(warnings).toEqual([expect.stringMatching(/(?=.* is 1)(?=.* is 2)(?=.* is 3).* REST_PORT counts/)]);
  });

  it('agree in different notations, and do not compete across levels', async () => {
    const environment = { REST_BODY_LIMIT: '1M', CONNECTORS_REST_BODY_LIMIT: '1048576', REST_ENABLE: 'yes' };
    const file = written('connectors: { rest: { enable: false } }');
    expect(await read('rest.enable', environment, { files: [file] })).toEqual({ value: true, warnings: [] });
  });

  it('name the flag that overrides both', async () => {
    const environment = { REST_ENABLE: 'true', CONNECTORS_REST_ENABLE: 'false' };
    const flags = new Map([['rest.enable', 'true']]);
    expect(await read('rest.enable', environment, { flags })).toEqual({
      value: true,
      warnings: [expect.stringContaining('. --rest-enable counts.')],
    });
  });

  it('refuse an invalid value only under the name that counts', async () => {
    await expect(read('rest.enable', { REST_ENABLE: 'x', CONNECTORS_REST_ENABLE: 'false' })).rejects.toThrow(
      /^REST_ENABLE: /,
    );
    expect(await read('rest.enable', { REST_ENABLE: 'true', CONNECTORS_REST_ENABLE: 'x' })).toEqual({
      value: true,
      warnings: [expect.stringContaining('CONNECTORS_REST_ENABLE is invalid')],
    });
  });

  it.each([
    ['rest.enable', 'rest: { enable: false }\nrest.enable: true', false, 1],
    ['authentication.enable', 'authentication.enable: true\nauthentication: { enable: false }', true, 1],
    ['api.port', '{ api.port: 1, api: { port: 2 } }', 2, 1],
    ['rest.port', 'rest: { port: }\nconnectors: { rest: { port: 2 } }', 2, 0],
  ])('are settled for %s in the file %j', async (key, text, expected, count) => {
    const { value, warnings } = await read(key, {}, { files: [written(text)] });
    expect(value).toBe(expected);
    expect(warnings).toHaveLength(count);
  });

  it("let KubeMQ's variable close a port that the file opens", async () => {
    const file = written('connectors: { ce: { enable: true } }');
    expect(await read('connectors.ce.enable', { CONNECTORSCE_ENABLE: 'false' }, { files: [file] })).toEqual({
      value: false,
      warnings: [expect.stringContaining('CONNECTORSCE_ENABLE counts')],
    });
  });

  it("include the dev profile's variables, but not the dev image's defaults", async () => {
    const { value, warnings } = await read('connectors.amqp.initialUser', {
      POLYMQ_PROFILE: 'dev',
      CONNECTORS_AMQP_INITIAL_USER: 'a',
      RABBITMQ_DEFAULT_USER: 'b',
      POLYMQ_HOST: '127.0.0.1',
      POLYMQ_DEV_HOST: '0.0.0.0',
    });
    expect(value).toBe('a');
    expect(warnings).toEqual([expect.stringContaining('RABBITMQ_DEFAULT_USER is "b"')]);
  });

  it('include a text and a file that give the same thing', async () => {
    const { warnings } = await read('host', { ...LOGIN, AUTHENTICATION_JWT_CONFIG_FILE_PATH: 'file' });
    expect(warnings).toEqual([expect.stringMatching(/FILE_PATH are both set. \w+_KEY counts/)]);
  });

  it('are shown by `polymq config`, flags too', async () => {
    let out = '';
    let error = '';
    const code = await runProgram(['config', '--strict', '--strict-enable', 'false'], {
      environment: { REST_ENABLE: 'true', CONNECTORS_REST_ENABLE: 'false' },
      out: (text) => (out += text),
      error: (text) => (error += text),
      input: () => Readable.from([]),
      clock: new SystemClock(),
    });
    expect(code).toBe(0);
    expect(out).toContain('rest:\n  enable: false');
    expect(error).toContain('--strict-enable is false and --strict is true. --strict-enable counts');
    expect(error).toContain('REST_ENABLE is true and CONNECTORS_REST_ENABLE is false');
  });
});
