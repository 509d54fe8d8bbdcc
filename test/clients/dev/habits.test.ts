import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readConfig } from '../../../src/app/read-config.ts';
import { folderWith, startDev, type DevBroker } from '../../support/broker/dev.ts';
import { freePort } from '../../support/harness/free-port.ts';

type Variables = Readonly<Record<string, string>>;

const read = (variables: Variables, files: readonly string[] = []): ReturnType<typeof readConfig> =>
  readConfig({
    flags: new Map(),
    environment: { POLYMQ_PROFILE: 'dev', ...variables },
    all: false,
    imports: { files, parameters: new Map(), environment: {} },
  });

/** The answer to a request of the Query protocol. */
async function aws(
  { url }: DevBroker,
  parameters: Variables,
  region = 'us-east-1',
  host = '',
): Promise<string> {
  const headers = {
    authorization: `AWS4-HMAC-SHA256 Credential=test/20260101/${region}/${'TopicArn' in parameters || 'Name' in parameters ? 'sns' : 'sqs'}/aws4_request, SignedHeaders=host, Signature=0`,
    ...(host !== '' && { 'x-forwarded-host': host }),
  };
  return (await fetch(url('aws'), { method: 'POST', headers, body: new URLSearchParams(parameters) })).text();
}

async function pubSub({ url }: DevBroker, path: string, body: object, method = 'POST'): Promise<unknown> {
  const response = await fetch(url('gcp', `/v1/projects/${path}`), { method, body: JSON.stringify(body) });
  expect(response.status, path).toBe(200);
  return response.json();
}

describe("LocalStack's variables", () => {
  const CLOUD = 'localhost.localstack.cloud:4566';
  it.each([
    ['standard', {}, 'us-east-1', 'localhost:4566', `sqs.us-east-1.${CLOUD}`],
    ['standard', { LOCALSTACK_HOST: 'aws:1' }, 'eu-west-1', 'localhost:4566', 'sqs.eu-west-1.aws:1'],
    ['standard', { LOCALSTACK_HOST: '127.0.0.1:1' }, 'eu-west-1', 'localhost:4566', '127.0.0.1:1'],
    ['domain', {}, 'us-east-1', 'localhost:4566', `queue.${CLOUD}`],
    ['domain', {}, 'eu-west-1', `sqs.us-east-1.${CLOUD}`, `eu-west-1.queue.${CLOUD}`],
    ['path', {}, 'eu-west-1', 'aws:4566', 'aws:4566/queue/eu-west-1'],
    ['dynamic', {}, 'eu-west-1', 'aws:4566', 'aws:4566/queue/eu-west-1'],
    ['dynamic', {}, 'eu-west-1', 'sqs.us-east-1.aws:4566', 'sqs.eu-west-1.aws:4566'],
    ['dynamic', {}, 'eu-west-1', 'queue.aws:4566', 'eu-west-1.queue.aws:4566'],
    ['off', {}, 'us-east-1', 'aws:4566', 'aws:4566'],
  ])('SQS_ENDPOINT_STRATEGY=%s with %o in %s at %s', async (...[strategy, more, region, host, start]) => {
    const dev = await startDev({ SQS_ENDPOINT_STRATEGY: strategy, NAMESPACES_ENABLE: 'true', ...more });
    const created = await aws(dev, { Action: 'CreateQueue', QueueName: 'jobs' }, region, host);
    const QueueUrl = /<QueueUrl>(.*)<\/QueueUrl>/.exec(created)?.[1] ?? created;
    const account = start === '127.0.0.1:1' ? `${region}.000000000000` : '000000000000';
    expect(QueueUrl).toBe(`http://${start}/${account}/jobs`);
    // The URL alone names the queue, for a client of any region.
    const sent = await aws(dev, { Action: 'SendMessage', QueueUrl, MessageBody: 'hi' }, 'ap-south-1');
    expect(sent).toContain('<MessageId>');
  });

  it('may have the prefix LOCALSTACK_, which wins', async () => {
    const { config, warnings } = await read({
      SERVICES: 'sns',
      LOCALSTACK_SERVICES: 'sqs',
      LOCALSTACK_PERSISTENCE: '1',
      LOCALSTACK_EAGER_SERVICE_LOADING: '1',
      LOCALSTACK_INIT_SCRIPTS_PATH: 'init',
      LOCALSTACK_SQS_ENDPOINT_STRATEGY: 'path',
      LOCALSTACK_GATEWAY_LISTEN: ':4567',
    });
    expect(warnings).toEqual([expect.stringMatching(/disagree.*LOCALSTACK_SERVICES counts/)]);
    expect(config).toMatchObject({
      store: { engine: 'disk' },
      initScripts: { path: 'init' },
      connectors: {
        aws: { localstackServices: 'sqs', localstackEagerLoading: true, queueUrlStyle: 'path', port: 4567 },
      },
    });
  });

  it.each([
    [{ GATEWAY_LISTEN: '127.0.0.1:5000' }, 5000, '', undefined],
    [{ GATEWAY_LISTEN: '[::1]:5000, :5001,localhost:5000' }, 5000, '5001', undefined],
    [{ GATEWAY_LISTEN: ':443,:5000' }, 5000, '', 'port 443'],
    [{ GATEWAY_LISTEN: '0.0.0.0:5000' }, 5000, '', 'POLYMQ_HOST=0.0.0.0'],
    [{ GATEWAY_LISTEN: '0.0.0.0', POLYMQ_HOST: '0.0.0.0' }, 4566, '', undefined],
    [{ GATEWAY_LISTEN: ':99999' }, 4566, '', 'GATEWAY_LISTEN is ignored'],
    [{ GATEWAY_LISTEN: ':5000', CONNECTORS_AWS_PORT: '1' }, 1, '', 'CONNECTORS_AWS_PORT is set'],
    [{ EDGE_PORT: '5000' }, 5000, '', undefined],
    [{ SQS_ENDPOINT_STRATEGY: 'other' }, 4566, '', 'SQS_ENDPOINT_STRATEGY is ignored'],
  ])('%o gives the ports', async (variables, port, extraPorts, warning) => {
    const { config, warnings } = await read(variables);
    expect(config.connectors.aws).toMatchObject({ port, extraPorts });
    expect(warnings).toEqual(warning === undefined ? [] : [expect.stringContaining(warning)]);
  });

  it('open the further ports', async () => {
    const port = await freePort();
    await startDev({ POLYMQ_HOST: '127.0.0.1', CONNECTORS_AWS_EXTRA_PORTS: String(port) });
    expect(await (await fetch(`http://127.0.0.1:${port}/health`)).text()).toBe('OK');
  });
});

describe('what AWS refuses and emulators accept', () => {
  const ARN = 'arn:aws:sqs:us-east-1:000000000000:';
  const TopicArn = 'arn:aws:sns:us-east-1:000000000000:news';
  const create = (dev: DevBroker, QueueName: string, target?: string): Promise<string> => {
    const attributes = [
      ...(QueueName.endsWith('.fifo') ? [['FifoQueue', 'true']] : []),
      ...(target === undefined
        ? []
        : [['RedrivePolicy', JSON.stringify({ deadLetterTargetArn: ARN + target, maxReceiveCount: '1' })]]),
    ].flatMap(([name, value], i) => [
      [`Attribute.${i + 1}.Name`, name],
      [`Attribute.${i + 1}.Value`, value],
    ]);
    return aws(dev, { Action: 'CreateQueue', QueueName, ...Object.fromEntries(attributes) });
  };
  const receive = (dev: DevBroker, QueueUrl: string): Promise<string> =>
    aws(dev, { Action: 'ReceiveMessage', QueueUrl, VisibilityTimeout: '0' });
  const subscribe = { Action: 'Subscribe', TopicArn, Protocol: 'sqs', Endpoint: `${ARN}inbox` };

  it.each([
    ['jobs.fifo', 'failed', true],
    ['jobs', 'failed.fifo', true],
    ['jobs', 'failed', false],
    ['jobs.fifo', 'failed.fifo', false],
  ])('%s sends dead letters to %s (created first: %s)', async (source, target, isFirst) => {
    const dev = await startDev();
    if (isFirst) await create(dev, target);
    expect(await create(dev, source, target)).toContain('<QueueUrl>');
    await create(dev, target);
    expect(dev.logged).toContainEqual(expect.stringMatching(/AWS would refuse.*CONNECTORS_AWS_LENIENT/));
    const fifo = source.endsWith('.fifo') && { MessageGroupId: 'g', MessageDeduplicationId: 'd' };
    await aws(dev, { Action: 'SendMessage', QueueUrl: source, MessageBody: 'poison', ...fifo });
    await expect
      .poll(() => receive(dev, source).then(() => receive(dev, target)), { timeout: 30_000 })
      .toContain('<Body>poison</Body>');
  });

  it('a subscription may come before its topic, which CreateTopic then defines', async () => {
    const dev = await startDev();
    await create(dev, 'inbox');
    expect(await aws(dev, { ...subscribe, Endpoint: 'no-arn' })).toContain('InvalidParameter');
    expect(await aws(dev, { Action: 'GetTopicAttributes', TopicArn })).toContain('NotFound');
    expect(await aws(dev, subscribe)).toContain(`<SubscriptionArn>${TopicArn}:`);
    expect(dev.logged).toContainEqual(expect.stringMatching(/AWS would refuse.*'news'/));
    const define = (value: string): Promise<string> =>
      aws(dev, {
        Action: 'CreateTopic',
        Name: 'news',
        'Attributes.entry.1.key': 'DisplayName',
        'Attributes.entry.1.value': value,
      });
    expect(await define('Daily')).toContain(TopicArn);
    expect(await define('Weekly')).toContain('already exists with different attributes');
    await aws(dev, { Action: 'Publish', TopicArn, Message: 'extra' });
    expect(await receive(dev, 'inbox')).toContain('extra');
  });

  it('are refused without the setting', async () => {
    const dev = await startDev({ CONNECTORS_AWS_LENIENT: 'false' });
    expect(await create(dev, 'jobs.fifo', 'failed')).toContain('NonExistentQueue');
    await create(dev, 'failed');
    expect(await create(dev, 'jobs.fifo', 'failed')).toContain('must be same type');
    expect(await aws(dev, subscribe)).toContain('NotFound');
  });

  it('do not include a declaration that names a missing queue', async () => {
    const CONNECTORS_AWS_QUEUES = '[{"name": "jobs", "deadLetter": {"queue": "typo", "maxReceiveCount": 1}}]';
    await expect(startDev({ CONNECTORS_AWS_QUEUES })).rejects.toThrow('does not exist');
  });

  it('are imported where the setting is on', async () => {
    const queues =
      'queues { "jobs.fifo" { fifo = true, deadLettersQueue { name = failed, maxReceiveCount = 2 } } }';
    const file = join(folderWith({ 'elasticmq.conf': queues }), 'elasticmq.conf');
    const dev = await read({}, [file]);
    expect(dev.config.connectors.aws.queues[0]?.deadLetter).toEqual({ queue: 'failed', maxReceiveCount: 2 });
    expect(dev.warnings).toContainEqual(expect.stringContaining('AWS would refuse'));
    const serve = await read({ POLYMQ_PROFILE: 'serve' }, [file]);
    expect(serve.config.connectors.aws.queues[0]?.deadLetter).toBeUndefined();
    expect(serve.warnings).toContainEqual(expect.stringMatching(/skipped.*CONNECTORS_AWS_LENIENT/));
  });
});

describe("RabbitMQ's configuration", () => {
  const ARGS = 'RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS';
  it.each<[Variables, Variables]>([
    [{ [ARGS]: '-rabbitmq_management load_definitions "DIR/d.json"' }, {}],
    [{ [ARGS]: `-rabbit log [{console,[{level,error}]}] -rabbit load_definitions '"DIR/d.json"'` }, {}],
    [{ [ARGS]: '-rabbit load_definitions \\"DIR/d.json\\"' }, {}],
    [{ RABBITMQ_SERVER_START_ARGS: '-rabbit load_definitions DIR/d.json' }, {}],
    [{ RABBITMQ_LOAD_DEFINITIONS: 'yes', RABBITMQ_DEFINITIONS_FILE: 'DIR/d.json' }, {}],
    [
      {},
      {
        'rabbitmq.config':
          '[{rabbitmq_management, [\n{load_definitions,\n "DIR/d.json"}\n%{load_definitions, "/x"}\n]}].',
      },
    ],
    [{}, { 'advanced.config': '[{rabbit, [{definitions, [{local_path, <<"DIR/d.json">>}]}]}].' }],
    [{}, { 'rabbitmq.conf': 'management.load_definitions = DIR/d.json\r\n# load_definitions = /old\r\n' }],
    [
      {},
      {
        'rabbitmq.conf': 'load_definitions = /old',
        'conf.d/2.conf': "definitions.local.path = 'DIR/d.json'",
      },
    ],
  ])('names the definitions in %o %o', async (variables, files) => {
    const definitions = folderWith({ 'd.json': '{}' }).replaceAll('\\', '/');
    const placed = (texts: Variables): Variables =>
      JSON.parse(JSON.stringify(texts).replaceAll('DIR', definitions)) as Variables;
    const RABBITMQ_CONFIG_FILE = join(folderWith(placed(files)), 'rabbitmq');
    const { config, warnings } = await read({ ...placed(variables), RABBITMQ_CONFIG_FILE });
    expect([config.connectors.amqp.definitionsFile, warnings]).toEqual([`${definitions}/d.json`, []]);
  });

  it.each<readonly [Variables, Variables, string, string]>([
    [{}, { enabled_plugins: '[rabbitmq_management,\n rabbitmq_mqtt].' }, 'amq.topic', '/'],
    [{}, { enabled_plugins: '% rabbitmq_mqtt\n[].', 'rabbitmq.conf': 'mqtt.exchange = things' }, '', '/'],
    [
      { RABBITMQ_PLUGINS: 'rabbitmq_web_mqtt' },
      { 'rabbitmq.conf': 'mqtt.exchange = x\nmqtt.vhost = v' },
      'x',
      'v',
    ],
  ])("takes MQTT's exchange from the plug-ins in %o %o", async (variables, files, exchange, vhost) => {
    const RABBITMQ_CONFIG_FILE = join(folderWith(files), 'rabbitmq');
    const { config, warnings } = await read({ ...variables, RABBITMQ_CONFIG_FILE });
    expect([config.connectors.mqtt, warnings]).toMatchObject([{ exchange, vhost }, []]);
  });

  it('gives the ports, and a warning for definitions that cannot be loaded', async () => {
    const folder = folderWith({
      'a.conf':
        'listeners.tcp.default = 1\nmanagement.tcp.port = 15673\ndefinitions.https.url = https://a.test',
    });
    const { config, warnings } = await read({
      RABBITMQ_NODE_PORT: '5673',
      RABBITMQ_CONFIG_FILE: join(folder, 'a.conf'),
      [ARGS]: `-rabbit load_definitions "${join(folder, 'missing.json')}"`,
    });
    expect(config.connectors.amqp).toMatchObject({ port: 5673, managementPort: 15_673, definitionsFile: '' });
    expect(warnings.join('\n')).toMatch(/definitions.https.url[^]*missing.json/);
  });

  it('loads a folder of definitions in the order of their names, and GET / leads to the console', async () => {
    const queue = { name: 'jobs', vhost: 'shop', durable: true };
    const folder = folderWith({
      '1.json': JSON.stringify({ vhosts: [{ name: 'shop' }] }),
      '2.json': JSON.stringify({ queues: [queue] }),
      '..data/2.json': 'hidden',
      'README.md': 'text',
    });
    const { url, logged } = await startDev({ CONNECTORS_AMQP_DEFINITIONS: folder });
    expect((await fetch(url('amqp-management', '/api/queues/shop/jobs'))).status).toBe(200);
    expect(logged).toContainEqual(expect.stringContaining('README.md'));
    const home = await fetch(url('amqp-management', '/'), { redirect: 'manual' });
    expect([home.status, await home.text()]).toEqual([
      200,
      expect.stringContaining(`href="${url('api', '/')}"`),
    ]);
  });

  it('answers GET / without a login', async () => {
    const { url } = await startDev({ RABBITMQ_DEFAULT_USER: 'app' });
    expect((await fetch(url('amqp-management', '/'), { method: 'HEAD' })).status).toBe(200);
    expect((await fetch(url('amqp-management', '/api/overview'))).status).toBe(401);
  });
});

describe('Pub/Sub', () => {
  it.each<Variables>([
    { PUBSUB_PROJECT1: 'one,bills:calc', PUBSUB_PROJECT2: 'two,bills:calc' },
    { PUBSUB_PROJECT1: 'one,other:calc', PUBSUB_PROJECT2: 'two,bills:calc' },
    {
      PUBSUB_PROJECT1: 'one,bills:calc',
      CONNECTORS_PUB_SUB_TOPICS: '[{"name": "projects/two/topics/bills"}]',
      CONNECTORS_PUB_SUB_SUBSCRIPTIONS: '[{"name": "calc", "topic": "bills", "project": "two"}]',
    },
  ])('keeps apart the projects of %o', async (variables) => {
    const dev = await startDev(variables);
    await pubSub(dev, 'two/topics/bills:publish', { messages: [{ data: 'aGk=' }] });
    const pull = { maxMessages: 1, returnImmediately: true };
    expect(await pubSub(dev, 'one/subscriptions/calc:pull', pull)).toEqual({});
    expect(await pubSub(dev, 'two/subscriptions/calc:pull', pull)).toHaveProperty('receivedMessages');
  });

  it('keeps plain channel names while no two projects declare the same name', async () => {
    const { running } = await startDev({ PUBSUB_PROJECT1: 'one,bills', PUBSUB_PROJECT2: 'two,orders' });
    expect(running.broker.registry.get('gcp.topic', 'bills')).toBeDefined();
  });

  it.each([
    [{ CONNECTORS_PUB_SUB_PUSH_FORMAT: 'cloudevents' }, '', true],
    [{}, '?__GCP_CloudEventsMode=CUSTOM_PUBSUB_projects%2Fshop%2Ftopics%2Forders', true],
    [{}, '', false],
  ])('with %o, a push to /%s is a CloudEvent: %s', async (variables, query, isEvent) => {
    const pushed: { headers: IncomingHttpHeaders; body: string }[] = [];
    const server = createServer((request, response) => {
      void text(request).then((body) => response.end(void pushed.push({ headers: request.headers, body })));
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const pushEndpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${query}`;
    const dev = await startDev({ ...variables, PUBSUB_PROJECT1: 'shop,orders' });
    const topic = 'projects/shop/topics/orders';
    await pubSub(dev, 'shop/subscriptions/mail', { topic, pushConfig: { pushEndpoint } }, 'PUT');
    await pubSub(dev, 'shop/topics/orders:publish', { messages: [{ data: 'aGk=' }] });
    await expect.poll(() => pushed.length, { timeout: 30_000 }).toBe(1);
    const { headers, body } = pushed[0]!;
    const { message } = JSON.parse(body);
    expect(message.data).toBe('aGk=');
    expect(Object.fromEntries(Object.entries(headers).filter(([name]) => name.startsWith('ce-')))).toEqual(
      isEvent
        ? {
            'ce-specversion': '1.0',
            'ce-id': message.messageId,
            'ce-time': message.publishTime,
            'ce-type': 'google.cloud.pubsub.topic.v1.messagePublished',
            'ce-source': `//pubsub.googleapis.com/${topic}`,
          }
        : {},
    );
  });
});
