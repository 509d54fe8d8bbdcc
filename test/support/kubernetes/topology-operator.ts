// Checks the topology operator's example against a broker, with the requests that the operator makes for its resources.
import { createHash, randomBytes } from 'node:crypto';
import { connect } from 'amqplib';
import { expect } from 'vitest';
import type { Endpoint, Login } from '../uniform-clients/client.ts';
import { addressOf } from '../uniform-clients/parts.ts';
import { ask, callApi, endpointAt, withExample, type Example } from './examples.ts';

const LISTENER = 'amqp-management';

/** The fields of all kinds of resources. */
interface Spec {
  readonly name: string;
  readonly vhost: string;
  readonly type: string;
  readonly durable?: boolean;
  readonly arguments?: object;
  readonly source: string;
  readonly destination: string;
  readonly destinationType: string;
  readonly routingKey: string;
  readonly pattern: string;
  readonly applyTo: string;
  readonly definition: object;
  readonly userReference: { readonly name: string };
  readonly permissions: object;
  readonly rabbitmqClusterReference: { readonly connectionSecret: { readonly name: string } };
}

interface Requests {
  /** The fields of the spec that the requests use. */
  readonly fields: string;
  readonly declare: readonly (readonly [route: string, body?: object])[];
  readonly remove: string;
}

type LoginOf = (resource: string) => Login;

const path = (...parts: readonly string[]): string => `/api/${parts.map(encodeURIComponent).join('/')}`;

function hashOf(password: string): string {
  const salt = randomBytes(4);
  return Buffer.concat([salt, createHash('sha512').update(salt).update(password).digest()]).toString(
    'base64',
  );
}

/** In the order in which the operator's retries let them succeed. */
const KINDS: Readonly<Record<string, (spec: Spec, resource: string, loginOf: LoginOf) => Requests>> = {
  Vhost: ({ name }) => ({
    fields: 'name',
    declare: [
      [`PUT ${path('vhosts', name)}`, { description: '', tags: '', tracing: false }],
      [`GET ${path('vhost-limits', name)}`],
    ],
    remove: path('vhosts', name),
  }),
  Exchange: ({ name, vhost, type, durable = false }) => ({
    fields: 'name vhost type durable',
    declare: [[`PUT ${path('exchanges', vhost, name)}`, { type, durable }]],
    remove: path('exchanges', vhost, name),
  }),
  Queue: ({ name, vhost, type, durable = false, arguments: given }) => ({
    fields: 'name vhost type durable arguments',
    declare: [
      [
        `PUT ${path('queues', vhost, name)}`,
        { type, durable, arguments: { ...given, 'x-queue-type': type } },
      ],
    ],
    remove: path('queues', vhost, name),
  }),
  Binding({ vhost, source, destination, destinationType, routingKey }) {
    const route = path('bindings', vhost, 'e', source, destinationType === 'queue' ? 'q' : 'e', destination);
    const body = { source, vhost, destination, destination_type: destinationType, routing_key: routingKey };
    return {
      fields: 'vhost source destination destinationType routingKey',
      declare: [[`POST ${route}`, { ...body, arguments: {} }]],
      // Go escapes the star, and the operator does not ask the broker for the binding's key.
      remove: `${route}/${encodeURIComponent(routingKey).replaceAll('*', '%2A')}`,
    };
  },
  Policy: ({ name, vhost, pattern, applyTo, definition }) => ({
    fields: 'name vhost pattern applyTo definition',
    declare: [
      [
        `PUT ${path('policies', vhost, name)}`,
        { vhost, pattern, 'apply-to': applyTo, name, priority: 0, definition },
      ],
    ],
    remove: path('policies', vhost, name),
  }),
  User(_, resource, loginOf) {
    const { user: name, token } = loginOf(resource);
    const hash = { password_hash: hashOf(token), hashing_algorithm: 'rabbit_password_hashing_sha512' };
    return {
      fields: '',
      declare: [
        [`PUT ${path('users', name)}`, { name, tags: '', ...hash }],
        [`GET ${path('user-limits', name)}`],
      ],
      remove: path('users', name),
    };
  },
  Permission({ vhost, userReference, permissions }, _, loginOf) {
    const route = path('permissions', vhost, loginOf(userReference.name).user);
    return {
      fields: 'vhost userReference permissions',
      declare: [[`PUT ${route}`, permissions]],
      remove: route,
    };
  },
};

/** The operator generates 24 random bytes for a name and for a password. These are fixed, and begin with the awkward characters. */
const generatedLogin: LoginOf = (resource) => ({
  user: `-_${resource}`.padEnd(32, 'N'),
  token: `_-${resource}`.padEnd(32, 'p'),
});

/**
 * Reconciles the example twice, uses its resources as its user, and deletes them. `broker` is as in `KedaTarget`. On a broker without
 * users, AMQP asks for a login from then on, so run this last.
 */
export function checkTopologyExample(broker: Endpoint): Promise<void> {
  return withExample('topology-operator.yaml', broker, async (example) => {
    const operator = operatorOf(example, broker);
    const resources = Object.entries(KINDS).flatMap(([kind, requestsOf]) =>
      example.ofKind<Spec>(kind).map(({ metadata, spec }) => {
        const requests = requestsOf(spec, metadata.name, generatedLogin);
        const known = [...requests.fields.split(' '), 'rabbitmqClusterReference'];
        expect(known).toEqual(expect.arrayContaining(Object.keys(spec)));
        expect(example.named('Secret', spec.rabbitmqClusterReference.connectionSecret.name)).toBe(
          example.ofKind('Secret')[0],
        );
        return requests;
      }),
    );
    const reconcile = async (): Promise<void> => {
      for (const [route, body] of resources.flatMap(({ declare }) => declare))
        await callApi(operator, LISTENER, route, body);
    };
    await reconcile();
    await useAsBilling(broker, reconcile);
    expect(await callApi(operator, LISTENER, 'GET /api/queues/shop/orders')).toMatchObject({
      type: 'quorum',
      policy: 'orders-length',
      arguments: { 'x-delivery-limit': 5 },
    });
    // The operator takes 404 for success, which would hide a resource that stays.
    for (const { remove } of resources.toReversed()) await callApi(operator, LISTENER, `DELETE ${remove}`);
    expect((await ask(operator, LISTENER, 'GET /api/vhosts/shop')).status).toBe(404);
    expect(
      (await ask(operator, LISTENER, `GET ${path('users', generatedLogin('billing').user)}`)).status,
    ).toBe(404);
  });
}

function operatorOf(example: Example, broker: Endpoint): Endpoint {
  const { uri = '', username = '', password = '' } = example.ofKind('Secret')[0]?.stringData ?? {};
  expect(uri).toMatch(/^https:/);
  return endpointAt(broker, uri, broker.authority, { user: username, token: password });
}

/** The user's connection and its message outlast a reconciliation, which sends a new hash of the same password. */
async function useAsBilling(broker: Endpoint, reconcile: () => Promise<void>): Promise<void> {
  const { user: username, token: password } = generatedLogin('billing');
  const { host: hostname, port } = addressOf(broker, { listener: 'amqp', tlsListener: 'amqps' });
  const protocol = broker.authority === undefined ? 'amqp' : 'amqps';
  const connection = await connect(
    { protocol, hostname, port, username, password, vhost: 'shop' },
    { ca: broker.authority, servername: 'localhost' },
  );
  try {
    const channel = (await connection.on('error', () => undefined).createConfirmChannel()).on(
      'error',
      () => undefined,
    );
    channel.publish('events', 'order.created', Buffer.from('first'), { persistent: true });
    await channel.waitForConfirms();
    await reconcile();
    await expect
      .poll(async () => {
        const message = await channel.get('orders', { noAck: true });
        return message && String(message.content);
      })
      .toBe('first');
    await expect(channel.assertQueue('other')).rejects.toThrow('ACCESS-REFUSED');
  } finally {
    await connection.close();
  }
}
