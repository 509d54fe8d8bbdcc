import { each, pages, type Client, type Kind, type Phase } from './client.ts';

const PROJECT = 'projects/growth';
const AVRO = JSON.stringify({ type: 'record', name: 'R', fields: [{ name: 'a', type: 'string' }] });

function call<T>(client: Client, method: string, path: string, input?: Record<string, unknown>): Promise<T> {
  return client.json('gcp', `${method} /v1/${PROJECT}/${path}`, input);
}

function listOf(field: string, path = field): Phase {
  return pages(async (client, token) => {
    const page = await call<Record<string, unknown>>(
      client,
      'GET',
      `${path}?pageSize=100&pageToken=${token}`,
    );
    return { count: (page[field] as unknown[]).length, token: page['nextPageToken'] as string | undefined };
  });
}

const createTopic = (client: Client, name: string): Promise<unknown> =>
  call(client, 'PUT', `topics/${name}`, {});
const subscribe = (client: Client, name: string, topic: string): Promise<unknown> =>
  call(client, 'PUT', `subscriptions/${name}`, { topic: `${PROJECT}/topics/${topic}` });
const publish = (client: Client, topic: string): Promise<unknown> =>
  call(client, 'POST', `topics/${topic}:publish`, { messages: [{ data: 'bQ==' }] });
const pull = (client: Client, name: string): Promise<unknown> =>
  call(client, 'POST', `subscriptions/${name}:pull`, { maxMessages: 1 });
const remove = (collection: string): Phase =>
  each((client, name) => call(client, 'DELETE', `${collection}/${name}`));

export const PUBSUB_KINDS: Readonly<Record<string, Kind>> = {
  'pubsub-topics': {
    create: each(createTopic),
    list: listOf('topics'),
    use: each(publish),
    delete: remove('topics'),
  },
  'pubsub-subscriptions-of-one-topic': {
    prepare: (client) => createTopic(client, 'topic'),
    create: each((client, name) => subscribe(client, name, 'topic')),
    list: listOf('subscriptions', 'topics/topic/subscriptions'),
    use: async (client, size) => {
      await publish(client, 'topic');
      await each(pull)(client, size);
    },
    delete: remove('subscriptions'),
  },
  'pubsub-subscriptions-of-many-topics': {
    prepare: each(createTopic),
    create: each((client, name) => subscribe(client, name, name)),
    list: listOf('subscriptions'),
    use: each(async (client, name) => {
      await publish(client, name);
      await pull(client, name);
    }),
    delete: async (client, size) => {
      await remove('topics')(client, size);
      await remove('subscriptions')(client, size);
    },
  },
  'pubsub-snapshots': {
    prepare: each(async (client, name) => {
      await createTopic(client, name);
      await subscribe(client, name, name);
    }),
    create: each((client, name) =>
      call(client, 'PUT', `snapshots/${name}`, { subscription: `${PROJECT}/subscriptions/${name}` }),
    ),
    list: listOf('snapshots'),
    use: each(async (client, name) => {
      await call(client, 'GET', `topics/${name}/snapshots`);
      await call(client, 'POST', `subscriptions/${name}:seek`, { snapshot: `${PROJECT}/snapshots/${name}` });
    }),
    delete: remove('snapshots'),
  },
  'pubsub-schemas': {
    create: each((client, name) =>
      call(client, 'POST', `schemas?schemaId=${name}`, { type: 'AVRO', definition: AVRO }),
    ),
    list: listOf('schemas'),
    use: each((client, name) =>
      call(client, 'PUT', `topics/${name}`, {
        schemaSettings: { schema: `${PROJECT}/schemas/${name}`, encoding: 'JSON' },
      }),
    ),
    delete: remove('schemas'),
  },
};
