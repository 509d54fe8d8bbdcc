import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../test/support/harness/folder.ts';
import { SystemClock } from '../base/clock.ts';
import { showConfig } from '../ops/config/show.ts';
import { runProgram } from './cli/program.ts';
import { misspeltVariables, readConfig } from './read-config.ts';
import { SETTINGS } from './settings.ts';

function read(content: string | Buffer, environment: Record<string, string> = {}) {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const file = join(folder.path, 'polymq.yaml');
  writeFileSync(file, content);
  return readConfig({ flags: new Map(), files: [file], environment, all: false });
}

const aws = (yaml: string): string => `connectors:\n  aws:\n    ${yaml}\n`;
const amqp = (yaml: string): string => `connectors:\n  amqp:\n    ${yaml}\n`;
const pubSub = (yaml: string): string => `connectors:\n  pubSub:\n    ${yaml}\n`;

describe('a configuration file', () => {
  it.each<[string, string | Buffer, string]>([
    ['only a comment', '# To do\n', '{}'],
    ['empty groups', 'connectors:\n  aws:\nstore:\n', '{}'],
    ['a byte order mark and CRLF', '\ufeffhost: 127.0.0.2\r\n', 'host: 127.0.0.2'],
    [
      'choices in any case',
      'store: { engine: Memory }\nlog: { level: WARN }',
      'store: { engine: memory }\nlog: { level: warn }',
    ],
    ['a numeric password', 'nats: { password: 0123.50 }', 'nats: { password: "0123.50" }'],
    ['a list for comma-separated text', 'nats: { url: [a:1, b:2] }', 'nats: { url: "a:1,b:2" }'],
    [
      'holder keys',
      'x-a: &a { port: 1 }\nshared: &b { level: warn }\napi: *a\nlog: { <<: *b }',
      'api: { port: 1 }\nlog: { level: warn }',
    ],
    ['plain names', aws('queues: [a, 007]'), aws('queues: [{ name: a }, { name: "007" }]')],
    [
      'plain subscriptions',
      aws('topics: [{ name: t, subscriptions: [q, "http://h/x"] }]'),
      aws('topics: [{ name: t, subscriptions: [{ queue: q }, { url: "http://h/x" }] }]'),
    ],
    [
      'loose SQS values',
      aws(
        'queues: [{ name: a, tags: { v: 1.10, e: }, deadLetter: { queue: b, maxReceiveCount: "5" }, attributes: { FifoQueue: yes, DeduplicationScope: MESSAGEGROUP } }]',
      ),
      aws(
        'queues: [{ name: a, tags: { v: "1.10", e: "" }, deadLetter: { queue: b, maxReceiveCount: 5 }, attributes: { FifoQueue: true, DeduplicationScope: messageGroup } }]',
      ),
    ],
    [
      'loose AMQP values',
      amqp(
        'exchanges: [{ name: e, type: Topic, durable: no }]\n    queues: [a, { name: b, arguments: { x-message-ttl: "60", x-queue-type: Quorum } }]',
      ),
      amqp(
        'exchanges: [{ name: e, type: topic, durable: false }]\n    queues: [{ name: a }, { name: b, arguments: { x-message-ttl: 60, x-queue-type: quorum } }]',
      ),
    ],
    [
      'loose Pub/Sub values',
      pubSub(
        'topics: [one]\n    subscriptions: [{ name: s, topic: one, labels: { v: 2 }, enable_message_ordering: "yes" }]',
      ),
      pubSub(
        'topics: [{ name: one }]\n    subscriptions: [{ name: s, topic: one, labels: { v: "2" }, enable_message_ordering: true }]',
      ),
    ],
    [
      'variables',
      `api: { port: "\${PORT:-}" }\n${aws('port: ${PORT:-1}\n    credentials: [{ accessKeyId: a, secretAccessKey: ${SECRET} }]')}`,
      aws('port: 1\n    credentials: [{ accessKeyId: a, secretAccessKey: "007" }]'),
    ],
  ])('with %s means the same as a clean one', async (_what, written, clean) => {
    expect((await read(written, { SECRET: '007' })).config).toEqual((await read(clean)).config);
  });

  it.each([
    [
      aws('credentials:\n      - accessKeyId: a\n        secretAccessKey: ${SECRET}'),
      /polymq\.yaml:5\): .*SECRET is not set/,
    ],
    ['store:\n  pth: x', /polymq\.yaml:2: store\.pth is not a setting\. Did you mean store\.path\?/],
    ['STORE_PATH: x', /Did you mean store\.path\?/],
    ['aws: { enable: true }', /Did you mean connectors\.aws\?/],
    ['conectors: { aws: &a { port: 1 } }', /Did you mean connectors\?/],
    ['connectors: { gcp: { topics: [a] } }', /Did you mean connectors\.pubSub\.topics\?/],
    ['connectors: { pubSub: { enable: true } }', /Did you mean connectors\.gcp\.enable\?/],
    ['store: { engine: memroy }', /must be one of disk, memory, nats, not "memroy"\. Did you mean memory\?/],
    ['log: { level: warning }', /Did you mean warn\?/],
    [
      aws('queues:\n      - name: a\n        deadletter: {}'),
      /queues\[0\]\.deadletter \(.*:5\): .*Did you mean deadLetter\?/,
    ],
    [aws('queues: [{ name: a, attributes: { VisibilityTimout: 1 } }]'), /Did you mean VisibilityTimeout\?/],
    [amqp('exchanges: [{ name: e, type: fanuot }]'), /Did you mean fanout\?/],
    [
      pubSub('subscriptions: [{ name: s, topic: t, ackDeadlineSecond: 1 }]'),
      /Did you mean ackDeadlineSeconds\?/,
    ],
    ['services:\n  polymq:\n    image: x\n', /looks like a Docker Compose file/],
    ['include classpath("application.conf")\nqueues {\n  a { }\n}\n', /looks like an ElasticMQ/],
    [
      '{"rabbit_version": "3.13.7", "queues": []}',
      /looks like a RabbitMQ definitions file.*POST \/api\/definitions/,
    ],
    ['STORE_PATH=/data\n', /looks like a file of environment variables/],
  ])('%j is refused with the cause and the fix', async (text, message) => {
    await expect(read(text)).rejects.toThrow(message);
  });

  it.each([
    'nats: { password: abc,hunter2 }',
    'nats: { password:hunter2 }',
    'nats:\n  password:hunter2',
    'nats:\n  user:\n    password: hunter2',
    'nats: { password: [hunter2] }',
    amqp('users: [{ name: a, password: abc,hunter2 }]'),
    amqp('users: [a:hunter2]'),
    amqp('users: { a: hunter2 }'),
  ])('%j is refused without showing the secret', async (text) => {
    await expect(read(text)).rejects.toThrow(/polymq\.yaml:\d/);
    await expect(read(text)).rejects.not.toThrow('hunter2');
  });

  it('may have a misspelt AMQP argument, with a warning', async () => {
    const { config, warnings } = await read(
      amqp('queues: [{ name: q, arguments: { x-mesage-ttl: 1, x-own: 2 } }]'),
    );
    expect(config.connectors.amqp.queues[0]?.arguments).toEqual({ 'x-mesage-ttl': 1, 'x-own': 2 });
    expect(warnings).toEqual([expect.stringMatching(/:3\): unknown key\. Did you mean x-message-ttl\?/)]);
  });

  it('that `polymq config` printed keeps a literal ${', async () => {
    const { config, origins } = await read('store: { path: "$${HOME}" }');
    expect((await read(showConfig(SETTINGS, config, origins))).config.store.path).toBe('${HOME}');
  });

  it('is valid in every example of the guide', async () => {
    const guide = readFileSync(join(import.meta.dirname, '../../docs/configuration.md'), 'utf8');
    const examples = [...guide.matchAll(/```yaml\n(.*?)```/gs)].map(([, text = '']) => text);
    expect(examples.length).toBeGreaterThan(3);
    for (const text of examples) expect((await read(text, { SHOP_SECRET: 's' })).warnings).toEqual([]);
  });
});

describe('environment variables', () => {
  it('take choices in any case and plain names, and ignore Kubernetes service links', async () => {
    const { config } = await read('{}', {
      LOG_LEVEL: 'DEBUG\r',
      CONNECTORS_AWS_QUEUES: 'a, b',
      API_PORT: 'tcp://10.0.0.1:80',
    });
    expect([config.log.level, config.api.port]).toEqual(['debug', 8080]);
    expect(config.connectors.aws.queues.map(({ name }) => name)).toEqual(['a', 'b']);
  });

  it.each([
    ['STOER_PATH', 'STORE_PATH'],
    ['NATS_ULR', 'NATS_URL'],
    ['NTAS_URL', 'NATS_URL'],
    ['API_PROT', 'API_PORT'],
    ['LOG_LEVLE', 'LOG_LEVEL'],
    ['store_path', 'STORE_PATH'],
    ['CONNECTOR_AWS_ENABLED', 'CONNECTORS_AWS_ENABLE'],
    ['CONNECTORS_PUBSUB_PORT', 'CONNECTORS_PUB_SUB_PORT'],
    ['CONNECTORS_GCP_TOPICS', 'CONNECTORS_PUB_SUB_TOPICS'],
    ['NATS_CA_FILE', 'NATS_CA_FILENAME'],
    ['POLYMQ_STORE_PATH', 'STORE_PATH'],
    ['POLYMQ_CONIFG', 'POLYMQ_CONFIG'],
    ['AUTHORIZATION_SOMETHING_ELSE', undefined],
  ])('%s is reported, with the suggestion %s', (name, suggestion) => {
    expect(misspeltVariables({ [name]: '1' })).toEqual([{ name, suggestion }]);
  });

  it('of other programs are not reported', () => {
    const names =
      'PATH HOST PORT CI LOGNAME LOGLEVEL LOG_FILE APP_PORT API_HOST API_KEY API_URL TEST_PORT HOST_PORT RPC_PORT AWS_REGION ' +
      'GRPC_TRACE NATS_VERSION STORAGE_PATH GITHUB_PATH POLYMQ_TOKEN POLYMQ_SEED npm_config_loglevel STORE_SERVICE_HOST ' +
      'STORE_SERVICE_PORT_HTTP STORE_PORT_80_TCP_ADDR POLYMQ_SERVICE_HOST';
    const links = Object.fromEntries(
      ['STORE', 'NATS', 'POLYMQ', 'POLYMQ_API'].map((name) => [`${name}_PORT`, 'tcp://10.0.0.1:80']),
    );
    expect(
      misspeltVariables({ ...Object.fromEntries(names.split(' ').map((name) => [name, '1'])), ...links }),
    ).toEqual([]);
  });
});

describe('suggestions on the command line', () => {
  async function run(args: readonly string[], environment: Record<string, string> = {}) {
    let error = '';
    const terminal = { environment, out: () => undefined, error: (text: string) => void (error += text) };
    const code = await runProgram(args, {
      ...terminal,
      input: () => process.stdin,
      clock: new SystemClock(),
    });
    return { code, error };
  }

  it('warn about a misspelt variable without failing', async () => {
    expect(await run(['config'], { STOER_PATH: 'x', POLYMQ_HOST: '127.0.0.1', GRPC_ENABLE: 'true' })).toEqual(
      {
        code: 0,
        error:
          'polymq: warning: The environment variable STOER_PATH is not a setting and is ignored. Did you mean STORE_PATH?\n',
      },
    );
  });

  it.each(['serve', 'config'])('are given by %s for flags and their values', async (command) => {
    expect(await run([command, '--stoer-path', 'x'])).toMatchObject({
      code: 2,
      error: expect.stringContaining('--store-path'),
    });
    expect((await run([command, '--store-engine', 'dsik'])).error).toContain('Did you mean disk?');
  });
});
