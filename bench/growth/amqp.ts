import { each, pages, type Client, type Kind, type Phase } from './client.ts';

const DURABLE = { durable: true };
const BINDINGS = 'bindings/%2F/e/amq.topic/q/queue';

const put = (path: string, input: Record<string, unknown>): Phase =>
  each((client, name) => client.json('amqp', `PUT /api/${path}/${name}`, input));
const get = (path: string): Phase => each((client, name) => client.json('amqp', `GET /api/${path}/${name}`));
const remove = (path: string): Phase =>
  each((client, name) => client.json('amqp', `DELETE /api/${path}/${name}`));

/** A list that has no pages. */
function whole(path: string): Phase {
  return pages(async (client) => ({
    count: (await client.json<unknown[]>('amqp', `GET /api/${path}`)).length,
    token: undefined,
  }));
}

function numberedPages(path: string): Phase {
  return pages(async (client, token) => {
    const page = Number(token || 1);
    const answer = await client.json<{ item_count: number; page_count: number }>(
      'amqp',
      `GET /api/${path}?page=${page}&page_size=100`,
    );
    return { count: answer.item_count, token: page < answer.page_count ? String(page + 1) : undefined };
  });
}

function publish(client: Client, exchange: string, key: string): Promise<unknown> {
  const message = { properties: {}, routing_key: key, payload: 'm', payload_encoding: 'string' };
  return client.json('amqp', `POST /api/exchanges/%2F/${exchange}/publish`, message);
}

/** Through RabbitMQ's management API, which runs the same operations as an AMQP client. */
export const AMQP_KINDS: Readonly<Record<string, Kind>> = {
  'amqp-queues': {
    create: put('queues/%2F', DURABLE),
    list: numberedPages('queues'),
    use: each((client, name) => publish(client, 'amq.default', name)),
    delete: remove('queues/%2F'),
  },
  'amqp-exchanges': {
    create: put('exchanges/%2F', { ...DURABLE, type: 'direct' }),
    list: numberedPages('exchanges'),
    use: each((client, name) => publish(client, name, 'key')),
    delete: remove('exchanges/%2F'),
  },
  'amqp-bindings': {
    prepare: (client) => client.json('amqp', 'PUT /api/queues/%2F/queue', DURABLE),
    create: each((client, name) => client.json('amqp', `POST /api/${BINDINGS}`, { routing_key: name })),
    list: whole('bindings'),
    use: each((client, name) => publish(client, 'amq.topic', name)),
    delete: remove(BINDINGS),
  },
  'amqp-virtual-hosts': {
    // The limit of 10,000 includes the default virtual host.
    sizeMax: 9_999,
    create: put('vhosts', {}),
    list: whole('vhosts'),
    use: each((client, name) => client.json('amqp', `PUT /api/queues/${name}/queue`, DURABLE)),
    delete: remove('vhosts'),
  },
  'amqp-users': {
    // Passwords are checked as soon as one user exists.
    prepare: (client) =>
      client.json('amqp', 'PUT /api/users/guest', { password: 'guest', tags: 'administrator' }),
    create: put('users', { password: 'secret', tags: '' }),
    list: whole('users'),
    use: put('permissions/%2F', { configure: '.*', write: '.*', read: '.*' }),
    delete: remove('users'),
  },
  'amqp-policies': {
    create: put('policies/%2F', { pattern: '^orders', definition: { 'max-length': 10 } }),
    list: whole('policies'),
    use: get('policies/%2F'),
    delete: remove('policies/%2F'),
  },
};
