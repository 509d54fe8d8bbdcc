import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { banner } from '../../../src/app/dev/banner.ts';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { configFrom, readConfig } from '../../../src/app/read-config.ts';
import { DESCRIPTORS, openResources, protocolCatalog } from '../../../src/app/serving/connectors.ts';
import { startHostedBroker } from '../../../src/app/testing/hosted-broker.ts';
import { runCli } from '../../support/broker/cli.ts';
import { DEFAULT_PORT } from '../../support/lines-connector/config.ts';
import { LinesClient } from '../../support/lines-connector/client.ts';

// The one line that adds the connector to the list.
vi.mock('../../../src/app/connector-list.ts', async (original) => ({
  CONNECTORS: [
    ...(await original<{ CONNECTORS: readonly unknown[] }>()).CONNECTORS,
    (await import('../../support/lines-connector/descriptor.ts')).linesDescriptor,
  ],
}));

async function start(): Promise<RunningBroker> {
  const on = { enable: true, port: 0 };
  const connectors = {
    lines: { ...on, boxes: [{ name: 'inbox' }] },
    aws: { ...on, queues: ['jobs'], topics: ['news'] },
  };
  const running = await startPolymq({
    config: { host: '127.0.0.1', api: { port: 0 }, store: { engine: 'memory' }, rest: on, connectors },
  });
  onTestFinished(() => running.stop(0));
  return running;
}

async function connect(port: number | undefined): Promise<LinesClient> {
  const client = new LinesClient(port ?? 0);
  onTestFinished(() => client.close());
  await client.ask('LOGIN me');
  return client;
}

/** One field of each object that a command prints with `--json`. */
async function listed(running: RunningBroker, field: string, ...args: string[]): Promise<unknown[]> {
  const { out, error } = await runCli(running, [...args, '--json']);
  expect(error).toBe('');
  return out
    .split('\n')
    .flatMap((line) => (line === '' ? [] : [(JSON.parse(line) as Record<string, unknown>)[field]]));
}

describe('every descriptor', () => {
  it('presents exactly the kinds that its connector has, under the protocol that they are named after', async () => {
    const running = await start();
    const manager = await openResources(running, running.config, []);
    const presented = DESCRIPTORS.flatMap(({ protocols }) => protocols).flatMap(({ name, kinds }) =>
      kinds.map((kind) => ({ ...kind, protocol: name })),
    );
    expect(presented.map(({ kind }) => kind).sort()).toEqual(manager.kinds);
    for (const one of presented) {
      const { role, edge } = manager.collection(one.kind).description;
      expect(one.kind.split('-')[0]).toBe(one.protocol);
      const listOfRole = role === 'queue' ? 'queues' : role === 'reader' ? 'groups' : 'topics';
      // An exchange is listed with the topics, and a rule with the subscriptions.
      const lists = role === 'route' ? ['topics', 'routing'] : [listOfRole];
      expect(edge === undefined ? lists : ['routing'], one.kind).toContain(one.list);
      if (one.list !== 'topics' || one.subscribe === null) continue;
      const { fields } = manager.collection(one.subscribe.kind).description;
      expect(fields.map(({ path }) => path.join('.'))).toEqual(
        expect.arrayContaining(Object.keys(one.subscribe.fields)),
      );
    }
  });

  it('has words that no other connector has, and an example for one of its listeners', () => {
    const catalog = protocolCatalog(configFrom({}));
    for (const { name, protocols, listeners, clientExample } of catalog.connectors) {
      for (const word of [{ name }, ...protocols, ...listeners])
        expect(catalog.select(word.name)?.connector, word.name).toBe(name);
      expect(listeners.map((one) => one.name)).toContain(clientExample.listener);
    }
  });
});

describe('the command line, with a connector that is added to the list', () => {
  it('names it in the help', async () => {
    const running = await start();
    const help = async (...args: string[]): Promise<string> =>
      (await runCli(running, args)).out.replaceAll(/\s+/g, ' ');
    expect(await help('--help')).toMatch(/AMQP, Kafka, [\w ,]+ and Lines clients/);
    const words = /separated by commas \(native, sqs, sns, [a-z, ]+, lines\)/;
    expect(await help('connections', 'list', '-h')).toMatch(words);
    expect(await help('resources', 'help', 'list')).toMatch(words);
    expect(await help('resources', 'list', '--help')).toContain('lines-box');
    expect(await help('send', '--help')).toContain('SNS: message group id; Pub/Sub: ordering key');
  });

  it('takes the same words for --protocol in every command', async () => {
    const running = await start();
    await runCli(running, ['send', 'plain', 'hello']);
    await connect(running.address('lines').port);
    // A client that has sent nothing is an open connection of any protocol.
    for (const listener of ['aws', 'native-rest']) {
      const client = new LinesClient(running.address(listener).port);
      onTestFinished(() => client.close());
    }
    await expect.poll(() => listed(running, 'protocol', 'connections')).toHaveLength(3);
    for (const [words, kinds, listeners] of [
      ['lines', ['lines-box'], ['lines']],
      ['sqs', ['sqs-queue'], ['aws']],
      ['aws', ['sns-topic', 'sqs-queue'], ['aws']],
      ['sqs,sns,lines', ['lines-box', 'sns-topic', 'sqs-queue'], ['aws', 'lines']],
      ['native', ['native-queue'], ['native-rest']],
      ['native-rest', ['native-queue'], ['native-rest']],
      ['native-grpc', ['native-queue'], []],
      ['gcp,pubsub', [], []],
    ] as const) {
      const only = ['list', '--protocol', words];
      expect((await listed(running, 'kind', 'resources', ...only)).sort(), words).toEqual(kinds);
      expect((await listed(running, 'protocol', 'connections', ...only)).sort(), words).toEqual(listeners);
    }
    for (const command of ['resources', 'connections'])
      expect((await runCli(running, [command, 'list', '--protocol', 'line'])).error).toMatch(
        /There is no protocol 'line'\. The protocols are: .*lines/,
      );
  });

  it('creates, describes and sends to its resources', async () => {
    const running = await start();
    expect((await runCli(running, ['resources', 'kinds', 'lines-box'])).out).toContain(
      'What the box is for.',
    );
    expect(
      await listed(running, 'channel', 'resources', 'create', 'lines-box', 'out', '--set', 'note=x'),
    ).toEqual(['lines.out']);
    expect((await runCli(running, ['topology'])).out).toContain('out');
    const saved = '{"body":"word","protocol":"lines"}\n';
    expect(await runCli(running, ['send', 'lines.out', '--jsonl'], saved)).toMatchObject({
      code: 0,
      error: '',
    });
    expect(await (await connect(running.address('lines').port)).ask('TAKE out')).toMatch(/^OK word/);
  });

  it('turns it on in `dev`, and prints its address', async () => {
    const { config } = await readConfig({
      flags: new Map([['profile', 'dev']]),
      environment: {},
      all: false,
    });
    expect(config.connectors).toHaveProperty('lines.enable', true);
    const running = await start();
    const address = `127.0.0.1:${running.address('lines').port}`;
    expect(banner(running, {}, 'linux')).toContain(`export LINES_ADDRESS=${address}\n`);
  });

  it.each([
    [{ all: true }, true],
    [{ all: false, only: ['lines'] }, true],
    [{ all: false, only: ['sqs'], flags: new Map([['profile', 'dev']]) }, false],
  ])('turns it on or off with the flags %j', async (input, isEnabled) => {
    const { config } = await readConfig({ flags: new Map(), environment: {}, ...input });
    expect(config.connectors).toHaveProperty('lines.enable', isEnabled);
  });
});

// The test kit runs this function in a worker thread, which the replaced list of connectors would not reach.
describe('the test kit, with a connector that is added to the list', () => {
  async function startKit(options: object) {
    const mq = await startHostedBroker(options);
    onTestFinished(() => mq.methods.stop());
    return mq;
  }

  it('serves it on a free port, with its variable and its endpoint', async () => {
    const mq = await startKit({});
    const port = mq.ports['lines'];
    expect(port).not.toBe(DEFAULT_PORT);
    expect(mq.env['LINES_ADDRESS']).toBe(`127.0.0.1:${port}`);
    expect(mq.endpoints).toMatchObject({
      lines: `127.0.0.1:${port}`,
      api: mq.env['POLYMQ_API'],
      aws: mq.env['AWS_ENDPOINT_URL'],
      gcp: mq.env['PUBSUB_EMULATOR_HOST'],
      amqp: mq.env['AMQP_URL'],
      kafka: mq.env['KAFKA_BROKERS'],
    });
    const client = await connect(port);
    await client.ask('MAKE inbox');
    await client.ask('PUT inbox word');
    expect(await mq.methods.waitForMessage({ channel: 'lines.inbox' })).toMatchObject({ body: 'word' });
  });

  it('serves only the chosen protocols', async () => {
    const mq = await startKit({ protocols: ['lines', 'sqs'] });
    expect(Object.keys(mq.endpoints).sort()).toEqual(['api', 'aws', 'lines']);
    expect(mq.env).not.toHaveProperty('AMQP_URL');
    await expect(startKit({ protocols: ['line'] })).rejects.toThrow(
      /startTestBroker: There is no protocol 'line'. The protocols are: sqs, sns, [a-z, ]+, lines, native/,
    );
  });
});
