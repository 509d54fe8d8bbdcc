import { describe, expect, it } from 'vitest';
import { configFrom } from '../../../src/app/read-config.ts';
import { connectClients, type Clients } from '../gcp/clients.ts';
import { linksOfBoth, startRig, testEdits, testFixedFields, testRemovals, type Rig } from './rig.ts';

const PROJECT = `projects/${configFrom({}).connectors.pubSub.defaultProject}`;
/** The discard port. No test here has a message for it. */
const URL = 'http://127.0.0.1:9/hook';

async function ask({ port }: Rig, call: (clients: Clients) => Promise<readonly unknown[]>) {
  const clients = connectClients(port);
  return (await call(clients).finally(() => clients.close()))[0];
}

const readSubscription = async (rig: Rig) => [
  await ask(rig, ({ subscriber }) =>
    subscriber.getSubscription({ subscription: `${PROJECT}/subscriptions/work` }),
  ),
  rig.broker.queueStats('gcp.sub.work' as never)?.settings,
];

const avro = (...fields: object[]) => ({
  name: 'order',
  type: 'AVRO',
  definition: JSON.stringify({ type: 'record', name: 'Order', fields }),
});
const id = { name: 'id', type: 'string' };
const schemas = [avro(id)];
const topics = ['jobs', 'dead'];
const work = { name: 'work', topic: 'jobs' };
const withWork = (fields: object) => ({ topics, subscriptions: [{ ...work, ...fields }] });

describe('the declared kinds of Pub/Sub', () => {
  testEdits('gcp', [
    {
      title: 'a schema',
      full: { schemas: [avro(id, { name: 'note', type: 'string', default: '' })] },
      bare: { schemas },
      read: (rig) => ask(rig, async ({ pubsub }) => [(await pubsub.schema('order').get()).definition]),
    },
    {
      title: 'a topic',
      full: {
        schemas,
        topics: [
          {
            name: 'jobs',
            labels: { team: 'shop' },
            messageRetentionDuration: '864000s',
            kmsKeyName: 'key',
            messageStoragePolicy: { allowedPersistenceRegions: ['europe-west1'] },
            schemaSettings: { schema: 'order', encoding: 'JSON' },
          },
        ],
      },
      bare: { topics: ['jobs'] },
      read: async (rig) => [
        await ask(rig, ({ publisher }) => publisher.getTopic({ topic: `${PROJECT}/topics/jobs` })),
        rig.broker.logStats('gcp.jobs' as never)?.settings,
      ],
    },
    {
      title: 'a push subscription',
      full: withWork({
        labels: { team: 'shop' },
        pushConfig: { pushEndpoint: URL, noWrapper: { writeMetadata: true } },
        ackDeadlineSeconds: 45,
        retainAckedMessages: true,
        messageRetentionDuration: '3600s',
        expirationPolicy: { ttl: '172800s' },
        deadLetterPolicy: { deadLetterTopic: 'dead', maxDeliveryAttempts: 7 },
        retryPolicy: { minimumBackoff: '1s' },
      }),
      bare: withWork({ deadLetterPolicy: null }),
      read: readSubscription,
    },
    {
      title: 'a subscription whose defaults depend on other fields',
      full: withWork({ enable_exactly_once_delivery: true, expiration_policy: { ttl: '86400s' } }),
      bare: withWork({}),
      read: readSubscription,
    },
    {
      title: "a subscription in the emulator's notation",
      full: { projects: ['p,jobs:work+127.0.0.1|9/hook'] },
      bare: { projects: ['p,jobs:work'] },
      read: readSubscription,
    },
  ]);

  testFixedFields('gcp', [
    [['filter'], withWork({ filter: 'attributes.kind = "a"' }), withWork({ ackDeadlineSeconds: 20 })],
    [['topic'], withWork({}), withWork({ topic: 'dead' })],
    [['enableMessageOrdering'], withWork({}), withWork({ enableMessageOrdering: true })],
    [['definition'], { schemas }, { schemas: [avro({ name: 'id', type: 'int' })] }],
    [
      ['type'],
      { schemas },
      {
        schemas: [
          { name: 'order', type: 'PROTOCOL_BUFFER', definition: 'syntax = "proto3"; message Order {}' },
        ],
      },
    ],
  ]);

  testRemovals('gcp', [
    ['pubsub-schema', { schemas }, { isStore: false, channels: 0 }],
    ['pubsub-topic', { topics }, { isStore: false, channels: 1 }],
    ['pubsub-subscription', withWork({}), { isStore: false, channels: 1 }],
  ]);

  it('keeps a topic that has a subscription, and a schema that has a topic', async () => {
    const rig = await startRig('gcp');
    const jobs = { name: 'jobs', schemaSettings: { schema: 'order', encoding: 'JSON' } };
    await rig.apply({ schemas, topics: [jobs], subscriptions: [work] });
    await expect(rig.remove('pubsub-topic', 'jobs', true)).rejects.toThrow('it still has subscriptions');
    await expect(rig.remove('pubsub-schema', 'order', true)).rejects.toThrow('topics still use it');
  });

  it('has to create a subscription again whose topic was deleted', async () => {
    const rig = await startRig('gcp');
    await rig.apply(withWork({}));
    await rig.remove('pubsub-topic', 'jobs', false);
    await expect(rig.apply(withWork({}))).rejects.toMatchObject({ fields: ['topic'] });
  });

  it.for([withWork({}), withWork({ expirationPolicy: null }), { projects: ['p,jobs:work'] }])(
    'never lets the subscription in %j expire',
    async (lists) => {
      const rig = await startRig('gcp');
      await rig.apply(lists);
      expect((await readSubscription(rig))[0]).toMatchObject({ expirationPolicy: { ttl: null } });
    },
  );

  it('takes an id wherever it takes a full name', async () => {
    const file = (to: (collection: string, name: string) => string) => ({
      schemas: [{ ...avro(id), name: to('schemas', 'order') }],
      topics: [
        { name: to('topics', 'jobs'), schemaSettings: { schema: to('schemas', 'order'), encoding: 'JSON' } },
        'dead',
      ],
      subscriptions: [
        {
          name: to('subscriptions', 'work'),
          topic: to('topics', 'jobs'),
          dead_letter_policy: { dead_letter_topic: to('topics', 'dead') },
        },
      ],
    });
    const long = file((collection, name) => `projects/p/${collection}/${name}`);
    expect(
      await linksOfBoth(
        'gcp',
        file((_, name) => name),
        long,
      ),
    ).toEqual([
      'pubsub-topic > target pubsub-schema order',
      'pubsub-subscription > source pubsub-topic jobs',
      'pubsub-subscription > dead-letter pubsub-topic dead',
    ]);
  });

  it("prefers an entry of the other lists to one in the emulator's notation", async () => {
    const rig = await startRig('gcp');
    const resources = await rig.apply({
      ...withWork({ ackDeadlineSeconds: 45 }),
      projects: ['p,jobs:work,more'],
    });
    expect(resources.map(({ name }) => name)).toEqual(['jobs', 'dead', 'more', 'work']);
    expect(resources.at(-1)?.state).toMatchObject({ ackDeadlineSeconds: 45 });
  });

  it("hides a push endpoint's password, and shows that it has changed", async () => {
    const rig = await startRig('gcp');
    const stateWith = async (password: string) => {
      const pushEndpoint = URL.replace('//', `//user:${password}@`);
      const resources = await rig.apply(withWork({ pushConfig: { pushEndpoint } }));
      expect(JSON.stringify(resources)).not.toContain(password);
      return resources.at(-1)?.state;
    };
    expect(await stateWith('hunter2')).not.toEqual(await stateWith('hunter3'));
  });

  it.for([
    [withWork({ detached: true }), 'cannot be created detached'],
    [{ projects: ['p,jobs', 'q,jobs'] }, 'NAMESPACES_ENABLE'],
  ] as const)('refuses %j', async ([lists, reason]) => {
    await expect((await startRig('gcp')).wanted(structuredClone(lists) as never)).rejects.toThrow(reason);
  });
});
