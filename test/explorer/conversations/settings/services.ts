/* The settings that name another service, for which the explorer's own HTTP server stands in, or a cloud's region or project. */
import { SNS } from '@aws-sdk/client-sns';
import { arnOf, openAws } from '../../../support/uniform-clients/aws.ts';
import { eventBridge } from '../../../support/uniform-clients/eventbridge.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { check, contains, messages, type Talk } from '../talk.ts';
import { probe, type Probe } from './probe.ts';

const SCHEMA = JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'n', type: 'string' }] });
const SCHEMA_PATH = 'registry/schemas/ids/7';
const REGISTRY_TIMEOUT_MS = 200;
const REGION = 'eu-west-3';

/** A route decodes with the registry's schema, after its first request has run into the time limit. */
async function externalRegistry(t: Talk): Promise<void> {
  const { broker, webhooks } = t.world;
  webhooks.silences.add(SCHEMA_PATH);
  await t.define('kafka-topic', { name: t.name });
  await t.define('sqs-queue', { name: t.name });
  await t.define('route', {
    name: t.name,
    from: `kafka.${t.name}`,
    to: `sqs.${t.name}`,
    start: 'first',
    decode: true,
  });
  // The magic byte, the schema's id, and the text `a`.
  await (await t.world.connect(kafka)).send(t.name, [{ body: Buffer.from([0, 0, 0, 0, 7, 2, 97]) }]);
  await t.world.until('the time limit', () =>
    broker.hasLogged(`no response within ${REGISTRY_TIMEOUT_MS} ms`),
  );
  await t.world.until('the decoded record', async () => {
    // A slow machine may miss the time limit again, and the route waits after each failure.
    webhooks.answers.set(SCHEMA_PATH, [() => ({ schema: SCHEMA })]);
    await t.advance(1);
    return (await t.count(sqs.channelOf(t.name))) > 0;
  });
  await t.drains('The decoded record', await (await t.world.connect(sqs)).consume(t.name), '{"n":"a"}');
}

/** An upload passes through the broker to the other service, and causes a bucket notification. */
async function uploadedObject(t: Talk): Promise<void> {
  const put = async (path: string, body: string): Promise<void> => {
    const url = `http://127.0.0.1:${t.world.broker.port('aws')}/${path}`;
    const response = await fetch(url, {
      method: 'PUT',
      body,
      headers: { 'x-amz-skip-destination-validation': 'true' },
    });
    check(`The answer to PUT /${path}`, [response.status, await response.text()], [200, '']);
  };
  await t.define('sqs-queue', { name: t.name });
  const target = `<Queue>${arnOf('sqs', t.name)}</Queue><Event>s3:ObjectCreated:*</Event>`;
  await put(
    'pictures?notification',
    `<NotificationConfiguration><QueueConfiguration>${target}</QueueConfiguration></NotificationConfiguration>`,
  );
  await put('pictures/cat', 'meow');
  check('The upload', String((await t.requests('pictures/cat', 1))[0]!.body), 'meow');
  const [event] = await t.take('The notification', await (await t.world.connect(sqs)).consume(t.name), 1);
  contains('Its object', JSON.parse(String(event!.body)).Records[0].s3.object, { key: 'cat', size: 4 });
}

async function declaredDestination(t: Talk): Promise<void> {
  const targets = [{ apiDestination: 'listed', inputPath: '$.detail' }];
  await t.define('eventbridge-rule', { name: t.name, bus: 'default', pattern: { source: ['rig'] }, targets });
  await (await t.world.connect(eventBridge)).put('default', ['{"n":1}']);
  const [request] = await t.requests('listed', 1);
  check('The body and the key', [String(request!.body), request!.headers['key']], ['{"n":1}', 'secret']);
}

async function signedRegion(t: Talk): Promise<void> {
  const { config } = await t.world.connect({ connect: async (endpoint) => openAws(endpoint) });
  const topics = new SNS({ ...config, region: REGION });
  await t.define('sqs-queue', { name: t.name });
  const { TopicArn } = await topics.createTopic({ Name: t.name });
  await topics.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arnOf('sqs', t.name) });
  await topics.publish({ TopicArn, Message: 'a' });
  const [got] = await t.take('The notification', await (await t.world.connect(sqs)).consume(t.name), 1);
  check('The region in its envelope', JSON.parse(String(got!.body)).TopicArn.split(':')[3], REGION);
}

async function defaultProject(t: Talk): Promise<void> {
  const pushConfig = { pushEndpoint: await t.urlOf(t.name) };
  await t.define('pubsub-topic', { name: t.name });
  await t.define('pubsub-subscription', { name: t.name, topic: t.name, pushConfig });
  await (await t.world.connect(pubSub)).send(t.name, messages('a'));
  contains('The push', await t.posted(t.name), { subscription: `projects/shop/subscriptions/${t.name}` });
}

export const SERVICES: readonly Probe[] = [
  probe({ CONNECTORS_AWS_OTHER_SERVICES_URL: (url: string) => url }, uploadedObject),
  probe(
    {
      CONNECTORS_AWS_API_DESTINATIONS: (url: string) => [
        { name: 'listed', url: `${url}listed`, auth: { apiKey: { name: 'key', value: 'secret' } } },
      ],
    },
    declaredDestination,
  ),
  probe({ CONNECTORS_AWS_REQUEST_REGION: true }, signedRegion),
  probe({ CONNECTORS_PUB_SUB_DEFAULT_PROJECT: 'shop' }, defaultProject),
  probe(
    {
      CONNECTORS_KAFKA_EXTERNAL_SCHEMA_REGISTRY_URL: (url: string) => `${url}registry`,
      CONNECTORS_KAFKA_EXTERNAL_SCHEMA_REGISTRY_TIMEOUT_MS: REGISTRY_TIMEOUT_MS,
    },
    externalRegistry,
  ),
];
