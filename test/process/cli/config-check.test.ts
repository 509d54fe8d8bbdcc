import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { Server, Socket } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { runProgram } from '../../../src/app/cli/program.ts';
import { SETTINGS } from '../../../src/app/settings.ts';
import { createInstance, type RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import type { Log } from '../../../src/base/log.ts';
import {
  BAD,
  GOOD,
  isList,
  isWellFormed,
  ODD,
  PLAIN,
  quick,
  sampleOf,
  SAMPLES,
  useSurroundings,
  WITH_LOGINS,
  WITNESS,
  type Values,
} from '../../support/broker/bad-configurations.ts';
import { runCli } from '../../support/broker/cli.ts';
import { programArguments } from '../../support/broker/process.ts';
import { urlOf } from '../../support/broker/server.ts';
import { watchedLog } from '../../support/harness/internal-errors.ts';
import { sampled, SCALE, seedOr } from '../../support/harness/switches.ts';

const SEED = seedOr(1);
const around = useSurroundings();

async function check(values: Values, ...more: readonly string[]) {
  // `late` is what follows the printed settings. The loader's warnings, which `serve` shares, precede them.
  const seen = { out: '', error: '', late: '' };
  const code = await runProgram(['config', '--config', around.fileOf(values), ...more], {
    environment: {},
    out: (text) => (seen.out += text),
    error: (text) => {
      seen.error += text;
      if (seen.out !== '') seen.late += text;
    },
    input: () => Readable.from([]),
    clock: new SystemClock(),
  });
  return { code, ...seen };
}

async function serve(values: Values, store?: string, log = watchedLog({})): Promise<RunningBroker> {
  const place =
    store === undefined ? { 'store.engine': 'memory' } : { 'store.path': join(around.folder, store) };
  const config = around.configOf({ ...values, ...place });
  return createInstance({
    config,
    clock: new SystemClock(),
    ids: new SystemIds(),
    log,
  }).start();
}

/** Why the broker does not start, or undefined if it does. */
function refusalOf(values: Values, store?: string, log?: Log): Promise<string | undefined> {
  return serve(values, store, log).then(
    (running) => running.stop(0).then(() => undefined),
    (error: unknown) => (error as Error).message.replace(/^\S+ cannot start: /, ''),
  );
}

/** Requires that `config` refuses what a start refuses, and otherwise prints that start's warnings and no others. Returns its output. */
async function expectAgreement(values: Values): Promise<string> {
  const { code, error, late } = await check({ ...values, 'store.engine': 'memory' });
  const logged: string[] = [];
  // Only a running broker has workers.
  const keep = (message: string): void => {
    if (!/^(A shovel cannot move|A route waits)/.test(message)) logged.push(message);
  };
  const refusal = await refusalOf(values, undefined, watchedLog({ warn: keep, error: keep }));
  expect(code, refusal ?? error).toBe(refusal === undefined ? 0 : 2);
  if (refusal !== undefined) return error;
  const printed = late.split('\n').filter((line) => line !== '');
  // A port of 0 gets its number when it is bound.
  const isPair = (line: string, message: string): boolean =>
    line.replace(/\d+/g, '').startsWith(`polymq: warning: ${message.replace(/\d+/g, '')}`);
  expect(logged.filter((message) => !printed.some((line) => isPair(line, message)))).toEqual([]);
  expect(printed.filter((line) => !logged.some((message) => isPair(line, message)))).toEqual([]);
  return error;
}

const shovel = { component: 'shovel', vhost: '/', name: 'half', value: { 'src-uri': 'amqp://' } };
const WARNED: readonly (readonly [text: string, values: Values])[] = [
  ['half', { 'connectors.amqp.inlineDefinitions': [{ parameters: [shovel] }] }],
  ["Kafka's internal topics", { 'connectors.kafka.topics': ['__consumer_offsets'] }],
  ['MQTT refuses all publishes', { 'connectors.mqtt.exchange': 'missing' }],
  ['No spans are exported', { 'otel.exporterOtlpEndpoint': 'collector' }],
  [
    'CONNECTORS_AWS_WEBHOOK_ALLOW',
    {
      'connectors.aws.webhookAllow': 'private',
      'connectors.aws.apiDestinations': [
        { name: 'crm', url: 'http://127.0.0.1:1/', auth: { apiKey: { name: 'x-key', value: 'v' } } },
      ],
    },
  ],
];

function namesOf(key: string): RegExp {
  return new RegExp(`${key}|${SETTINGS.find((one) => one.key === key)?.environment}`);
}

it('has a bad value for every list of the configuration', () => {
  const lists = SETTINGS.filter(isList).map(({ key }) => key);
  expect(lists.filter((key) => !(key in SAMPLES))).toEqual([]);
  expect(Object.keys(SAMPLES).filter((key) => !SETTINGS.some((one) => one.key === key))).toEqual([]);
});

describe('polymq config', () => {
  it('passes every kind of declaration, and opens no port, connection or store', async () => {
    const [listen, connect] = [vi.spyOn(Server.prototype, 'listen'), vi.spyOn(Socket.prototype, 'connect')];
    const store = join(around.folder, 'untouched');
    const result = await check({
      ...GOOD,
      'store.path': store,
      ...WITH_LOGINS,
      'authentication.oidc.issuer': 'http://$TARGET/issuer',
      'authentication.jwtAudience': 'polymq',
      'otel.exporterOtlpEndpoint': 'http://$TARGET',
    });
    expect(result).toMatchObject({ code: 0, error: '' });
    expect([listen.mock.calls, connect.mock.calls, existsSync(store)]).toEqual([[], [], false]);
  });

  it.each(BAD.filter(({ isConflict }) => !isConflict))(
    'refuses as serve does: $title',
    async ({ key, values }) => {
      const [{ code, error }, refusal] = [await check(quick(values)), await refusalOf(quick(values))];
      expect([code, refusal]).toEqual([2, expect.any(String)]);
      expect(error).toMatch(namesOf(key));
      // The schema's errors name the file's line, which a program's values do not have.
      if (isWellFormed(values))
        expect(error.replaceAll(/\n(polymq: (config-\d+\.json: )?)?/g, '; ')).toContain(`${refusal};`);
    },
  );

  const odd = ODD.filter(({ values }) => isWellFormed({ ...PLAIN, ...values }));
  it.each(sampleOf(odd, SCALE >= 1 ? odd.length : sampled(100), SEED))(
    `agrees with serve (seed ${SEED}): $title`,
    async ({ values }) => {
      await expectAgreement({ ...quick(GOOD), ...values });
    },
  );

  it.each(WARNED)('warns as serve does: %s', async (text, values) => {
    expect(await expectAgreement(quick({ ...PLAIN, ...values }))).toContain(text);
  });

  it('refuses a broker that would be open to the network', async () => {
    const { code, error } = await check({ host: '0.0.0.0' });
    expect([code, error]).toEqual([2, expect.stringContaining('without a login on every port')]);
  });

  it('warns of a broker that has no protocol', async () => {
    const { code, error } = await check({ 'grpc.enable': false, 'rest.enable': false });
    expect([code, error]).toEqual([0, expect.stringContaining('No connector is enabled')]);
  });

  it('names every declaration that fails, and still prints the settings', async () => {
    const values = {
      ...PLAIN,
      'connectors.aws.queues': ['a b', 'fine'],
      'connectors.amqp.queues': ['amq.mine'],
    };
    const { code, out, error } = await check(values);
    expect([code, out]).toEqual([2, expect.stringContaining('amq.mine')]);
    expect(error.trimEnd().split('\n')).toEqual([
      expect.stringContaining('connectors.aws.queues[0] (a b): '),
      expect.stringContaining('connectors.amqp.queues[0] (amq.mine): '),
      expect.stringContaining('add --against-broker'),
    ]);
  });

  it('waits for the thread that compiles a transform, and then exits', () => {
    const messageTransforms = [{ javascriptUdf: { functionName: 'f', code: 'function f(message {' } }];
    const file = around.fileOf({
      'connectors.gcp.enable': true,
      'connectors.pubSub.transforms': true,
      'connectors.pubSub.topics': [{ name: 'orders', messageTransforms }],
    });
    const args = [...programArguments(), 'config', '--config', file];
    expect(spawnSync(process.execPath, args, { env: {}, encoding: 'utf8' })).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('connectors.pubSub.topics[0] (orders): ') as string,
    });
  });

  it("reads a cluster node's files for NATS", async () => {
    const { code, error } = await check({
      'store.engine': 'nats',
      'nats.url': '$TARGET',
      'nats.caFilename': '$FOLDER/missing',
    });
    expect([code, error]).toEqual([2, expect.stringContaining('NATS_CA_FILENAME')]);
  });
});

describe('polymq config against a running broker', () => {
  let running: RunningBroker;
  beforeAll(async () => {
    running = await serve(quick(GOOD));
  });
  afterAll(() => running.stop(0));

  it.each(BAD.filter(({ isConflict }) => isConflict))(
    'finds what an empty store hides: $title',
    async ({ key, values }) => {
      expect(await check(quick(values))).toMatchObject({ code: 0, error: '' });
      const { code, error } = await check(quick(values), '--api', urlOf(running, 'api'));
      expect(code).toBe(2);
      expect(error).toMatch(namesOf(key));
      expect(running.broker.aliases()).not.toContainEqual(WITNESS);
    },
  );

  it('passes a declaration that relies on an existing resource', async () => {
    const values = { ...PLAIN, 'connectors.amqp.bindings': [{ source: 'events', destination: 'imported' }] };
    expect((await check(values)).code).toBe(2);
    const asked = await runCli(running, ['config', '--config', around.fileOf(values), '--against-broker']);
    expect(asked.code).toBe(0);
    expect(asked.error).toMatch(/^\+ create AMQP binding 'events to imported'\n- remove route 'first'\n/);
  });

  it('exits with 1 if no broker answers', async () => {
    const { code, error } = await check(PLAIN, '--api', `http://${around.target()}`);
    expect([code, error]).toEqual([1, expect.stringContaining('No response from')]);
  });
});

it('a single node that refuses a declaration has applied no other', async () => {
  const declared = { ...PLAIN, 'connectors.amqp.queues': ['orders'] };
  expect(await refusalOf(declared, 'disk')).toBeUndefined();
  const changed = {
    ...declared,
    aliases: [WITNESS],
    'connectors.amqp.queues': SAMPLES['connectors.amqp.queues']!.invalid,
  };
  expect(await refusalOf(changed, 'disk')).toContain("invalid arg 'x-max-length'");
  const running = await serve(declared, 'disk');
  onTestFinished(() => running.stop(0));
  expect(running.broker.aliases()).toEqual([]);
});
