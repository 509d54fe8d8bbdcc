import * as sns from '@aws-sdk/client-sns';
import * as sqs from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RawAmqp } from '../support/protocol-helpers/raw-amqp.ts';
import { urlOf, useServer } from '../support/broker/server.ts';
import { Queues } from './aws/aws-server.ts';
import { queueArn, Topics } from './aws/sns-rig.ts';

const CALLS = 40;
const TIMEOUT_MS = 120_000;

const server = useServer({ config: { connectors: { amqp: { managementEnable: true, managementPort: 0 } } } });

/** Starts all calls at once. */
function atOnce<T>(call: (i: number) => Promise<T>, count = CALLS): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, i) => call(i)));
}

function request(listener: string, method: string, path: string, body?: unknown): Promise<Response> {
  return fetch(urlOf(server(), listener) + path, {
    method,
    headers: {
      ...(body !== undefined && { 'content-type': 'application/json' }),
      ...(listener === 'amqp-management' && { authorization: `Basic ${btoa('guest:guest')}` }),
    },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
}

/** Returns the JSON of a response, and throws unless the request succeeded. */
async function json<T>(...args: Parameters<typeof request>): Promise<T> {
  const response = await request(...args);
  const text = await response.text();
  if (!response.ok) throw new Error(`${args[1]} ${args[2]}: ${response.status} ${text}`);
  return JSON.parse(text === '' ? 'null' : text) as T;
}

describe('simultaneous SQS and SNS calls', { timeout: TIMEOUT_MS }, () => {
  let clients: { sqs: sqs.SQSClient; sns: sns.SNSClient };
  let topics: Topics;
  beforeAll(() => {
    const options = {
      endpoint: urlOf(server(), 'aws'),
      region: 'us-east-1',
      credentials: { accessKeyId: 'test', secretAccessKey: 'secret' },
      maxAttempts: 1,
    };
    clients = { sqs: new sqs.SQSClient(options), sns: new sns.SNSClient(options) };
    topics = new Topics(clients);
  });
  afterAll(() => {
    clients.sqs.destroy();
    clients.sns.destroy();
  });

  it('subscribe to one topic and tag it', async () => {
    const [TopicArn = ''] = await atOnce(() => topics.create({}, 'busy'));
    const tag = (i: number) => ({ ResourceArn: TopicArn, Tags: [{ Key: `k${i}`, Value: 'v' }] });
    const [arns] = await Promise.all([
      atOnce((i) => topics.subscribe(TopicArn, queueArn(`q${i % 100}`)), 200),
      atOnce((i) => clients.sns.send(new sns.TagResourceCommand(tag(i)))),
    ]);
    expect(new Set(arns).size).toBe(100);
    const { Attributes } = await clients.sns.send(new sns.GetTopicAttributesCommand({ TopicArn }));
    expect(Attributes?.['SubscriptionsConfirmed']).toBe('100');
    const { Tags } = await clients.sns.send(new sns.ListTagsForResourceCommand({ ResourceArn: TopicArn }));
    expect(Tags).toHaveLength(CALLS);
  });

  it('change one subscription', async () => {
    const arn = await topics.subscribe(await topics.create(), queueArn('q'));
    await atOnce((i) =>
      i === 20
        ? topics.set(arn, 'RawMessageDelivery', 'true')
        : topics.set(arn, 'FilterPolicy', '{"a":["b"]}'),
    );
    expect(await topics.attributesOf(arn)).toMatchObject({
      RawMessageDelivery: 'true',
      FilterPolicy: '{"a":["b"]}',
    });
  });

  it('leave no subscription of a deleted topic', async () => {
    const TopicArn = await topics.create({}, 'deleted');
    await atOnce<unknown>((i) =>
      i === 20
        ? clients.sns.send(new sns.DeleteTopicCommand({ TopicArn }))
        : topics.subscribe(TopicArn, queueArn(`q${i}`)).catch((error: unknown) => {
            expect(error).toBeInstanceOf(sns.NotFoundException);
          }),
    );
    await topics.create({}, 'deleted');
    const { Subscriptions } = await clients.sns.send(new sns.ListSubscriptionsByTopicCommand({ TopicArn }));
    expect(Subscriptions).toEqual([]);
  });

  it('create and tag one queue', async () => {
    const [QueueUrl] = await atOnce(() => new Queues(clients).create({}, 'busy'));
    await atOnce((i) => clients.sqs.send(new sqs.TagQueueCommand({ QueueUrl, Tags: { [`k${i}`]: 'v' } })));
    const { Tags = {} } = await clients.sqs.send(new sqs.ListQueueTagsCommand({ QueueUrl }));
    expect(Object.keys(Tags)).toHaveLength(CALLS);
  });
});

describe('simultaneous Pub/Sub calls', { timeout: TIMEOUT_MS }, () => {
  const call = <T>(method: string, path: string, body?: unknown): Promise<T> =>
    json<T>('gcp', method, `/v1/projects/p/${path}`, body);
  const topic = 'projects/p/topics/shared';
  beforeAll(() => call('PUT', 'topics/shared', {}));

  it.each([
    ['topic', 'topics/busy', {}, { kmsKeyName: 'key' }],
    ['subscription', 'subscriptions/busy', { topic }, { ackDeadlineSeconds: 77 }],
  ])('update different fields of one %s', async (kind, path, created, field) => {
    await call('PUT', path, created);
    const labels = { a: 'b' };
    await atOnce((i) => {
      const patch = i === 20 ? field : { labels };
      return call('PATCH', path, { [kind]: patch, updateMask: Object.keys(patch).join() });
    });
    expect(await call('GET', path)).toMatchObject({ ...field, labels });
  });

  it('create, update and detach subscriptions while their topic is deleted', async () => {
    await call('PUT', 'topics/going', {});
    await atOnce((i) => call('PUT', `subscriptions/sub${i}`, { topic: 'projects/p/topics/going' }));
    const patch = { subscription: { ackDeadlineSeconds: 77 }, updateMask: 'ackDeadlineSeconds' };
    await Promise.all([
      atOnce((i) => call('PATCH', `subscriptions/sub${i}`, patch)),
      call('DELETE', 'topics/going'),
      atOnce((i) => call('POST', `subscriptions/sub${i}:detach`, {})),
    ]);
    for (const subscription of await atOnce((i) => call('GET', `subscriptions/sub${i}`)))
      expect(subscription).toMatchObject({
        topic: '_deleted-topic_',
        ackDeadlineSeconds: 77,
        detached: true,
      });
    await call('PATCH', 'subscriptions/sub0', patch);
  });

  it('set one IAM policy, of which only one may use the same etag', async () => {
    const policy = { bindings: [{ role: 'roles/viewer', members: ['allUsers'] }] };
    await atOnce(() => call('POST', 'topics/shared:setIamPolicy', { policy }));
    const { etag } = await call<{ etag: string }>('GET', 'topics/shared:getIamPolicy');
    const responses = await atOnce(() =>
      request('gcp', 'POST', `/v1/${topic}:setIamPolicy`, { policy: { ...policy, etag } }),
    );
    expect(responses.map(({ status }) => status).sort()).toEqual([
      200,
      ...Array<number>(CALLS - 1).fill(409),
    ]);
  });

  it('commit revisions of one schema', async () => {
    const schema = { type: 'AVRO', definition: '{"type":"record","name":"R","fields":[]}' };
    await call('POST', 'schemas?schemaId=busy', schema);
    await atOnce(() => call('POST', 'schemas/busy:commit', { schema }), 19);
    expect((await call<{ schemas: unknown[] }>('GET', 'schemas/busy:listRevisions')).schemas).toHaveLength(
      20,
    );
  });
});

describe('simultaneous AMQP calls', { timeout: TIMEOUT_MS }, () => {
  const call = <T = unknown[]>(method: string, path: string, body?: unknown): Promise<T> =>
    json<T>('amqp-management', method, `/api/${path}`, body);

  it('declare one queue on many connections', async () => {
    const clients = await atOnce(() => RawAmqp.open(server().address('amqp').port));
    const answers = await Promise.all(clients.map((client) => client.declare('declared')));
    await Promise.all(clients.map((client) => client.close()));
    for (const answer of answers) expect(answer).toContain('queue.declare-ok');
  });

  it('add bindings and policies to one queue', async () => {
    await atOnce(async (i) => {
      await call('PUT', 'exchanges/%2F/busy', { type: 'direct', durable: true });
      await call('PUT', 'queues/%2F/busy', { durable: true });
      await call('POST', 'bindings/%2F/e/busy/q/busy', { routing_key: `k${i}` });
      await call('PUT', `policies/%2F/p${i}`, {
        pattern: '^busy$',
        priority: i,
        definition: { 'max-length': i + 1 },
      });
    });
    expect(await call('GET', 'bindings/%2F/e/busy/q/busy')).toHaveLength(CALLS);
    expect(await call('GET', 'policies')).toHaveLength(CALLS);
    expect(await call('GET', 'queues/%2F/busy')).toMatchObject({ policy: `p${CALLS - 1}` });
  });

  it('set different limits of one virtual host', async () => {
    await atOnce(() => call('PUT', 'vhosts/limited', {}));
    await Promise.all(
      ['max-queues', 'max-connections'].map((name) =>
        call('PUT', `vhost-limits/limited/${name}`, { value: 5 }),
      ),
    );
    expect(await call('GET', 'vhost-limits/limited')).toMatchObject([
      { value: { 'max-queues': 5, 'max-connections': 5 } },
    ]);
  });

  it('create users with permissions', async () => {
    await atOnce(async (i) => {
      await call('PUT', `users/user${i}`, { password: 'secret', tags: '' });
      await call('PUT', `permissions/%2F/user${i}`, { configure: '.*', write: '.*', read: '.*' });
    });
    const permissions = await call<{ user: string }[]>('GET', 'permissions');
    expect(permissions.filter(({ user }) => user.startsWith('user'))).toHaveLength(CALLS);
  });
});

describe('simultaneous alias calls', { timeout: TIMEOUT_MS }, () => {
  it('give one channel many aliases', async () => {
    await atOnce((i) =>
      json('api', 'POST', '/api/v1/aliases', { alias: `name${i % 20}`, channel: 'target' }),
    );
    expect((await json<{ aliases: unknown[] }>('api', 'GET', '/api/v1/aliases')).aliases).toHaveLength(20);
  });

  it('give one alias to only one channel', async () => {
    const responses = await atOnce((i) =>
      request('api', 'POST', '/api/v1/aliases', { alias: 'wanted', channel: `c${i}` }),
    );
    expect(responses.map(({ status }) => status).sort()).toEqual([
      201,
      ...Array<number>(CALLS - 1).fill(409),
    ]);
  });
});
