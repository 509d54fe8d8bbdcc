import { describe, expect, it, onTestFinished } from 'vitest';
import { hashPassword } from '../../../src/connectors/amqp/access/password.ts';
import { ONE_NODE, startAmqpServer, type AmqpServer } from './amqp-server.ts';
import { call, get } from './management-call.ts';

async function start(): Promise<AmqpServer> {
  const server = await startAmqpServer({
    config: { managementEnable: true, managementPort: 0 },
  });
  onTestFinished(() => server.stop());
  return server;
}

const post = (server: AmqpServer, body: string | FormData): Promise<Response> =>
  fetch(`http://127.0.0.1:${String(server.ports.get('amqp-management'))}/api/definitions`, {
    method: 'POST',
    body,
  });

const vhost = 'shop';
const binding = (source: string, destination: string, type = 'queue') => ({
  vhost,
  source,
  destination,
  destination_type: type,
});
const policy = (name: string, definition: object, pattern = '.*') => ({ vhost, name, pattern, definition });
const VALID = {
  vhosts: [{ name: vhost }],
  policies: [policy('bounded', { 'max-length': 5 })],
  exchanges: [{ vhost, name: 'events', type: 'topic' }],
  queues: [
    { vhost, name: 'orders' },
    { vhost, name: 'scratch', durable: false },
  ],
  bindings: [binding('events', 'orders')],
  permissions: [{ user: 'boss', vhost, configure: '.*', write: '.*', read: '.*' }],
};

/** The valid file with more entries at the end of its sections. */
function withEntries(more: Readonly<Record<string, readonly object[]>>): object {
  const file: Record<string, readonly object[]> = { ...VALID };
  for (const [section, entries] of Object.entries(more))
    file[section] = [...(file[section] ?? []), ...entries];
  return file;
}

describe('importing definitions', () => {
  it.each<[string, Record<string, object[]>, string]>([
    [
      'a bad queue argument',
      { queues: [{ vhost, name: 'q', arguments: { 'x-message-ttl': -1 } }] },
      'x-message-ttl',
    ],
    [
      'a queue that is defined twice',
      { queues: [{ vhost, name: 'orders', durable: false }] },
      'inequivalent',
    ],
    ['a conflict with a transient queue', { queues: [{ vhost: '/', name: 'there' }] }, 'inequivalent'],
    ['a binding to a missing queue', { bindings: [binding('events', 'nowhere')] }, "no queue 'nowhere'"],
    ['a misspelt policy key', { policies: [policy('p', { 'max-lenght': 1 })] }, 'max-lenght'],
    ['an unsupported pattern', { permissions: [{ ...VALID.permissions[0], read: '(?R)' }] }, 'recursion'],
    ['a bad password hash', { users: [{ name: 'boss', password_hash: '!' }] }, 'base64'],
    [
      'a parameter that is too large',
      { global_parameters: [{ name: 'g', value: 'x'.repeat(1_100_000) }] },
      'larger',
    ],
    [
      'more queues than its own limit allows',
      { parameters: [{ vhost, component: 'vhost-limits', name: 'limits', value: { 'max-queues': 1 } }] },
      'queue limit',
    ],
  ])('changes nothing if the file has %s', ONE_NODE, async (_, more, cause) => {
    const server = await start();
    await call(server, 'PUT', 'queues/%2F/there', { durable: false });
    const before = [await get(server, 'definitions'), server.journal.stats().entries];
    expect(await call(server, 'POST', 'definitions', withEntries(more))).toMatchObject({
      status: 400,
      body: { reason: expect.stringMatching(new RegExp(`${cause}.*nothing was imported`, 's')) },
    });
    expect([await get(server, 'definitions'), server.journal.stats().entries]).toEqual(before);
  });

  it.each(['definitions', `definitions/${vhost}`])(
    'skips and reports what cannot be used, at %s',
    async (path) => {
      const server = await start();
      await call(server, 'PUT', `vhosts/${vhost}`, {});
      const file = withEntries({
        policies: [
          policy('federated', { 'federation-upstream-set': 'all' }),
          policy('mixed', { 'shards-per-node': 2, expires: 60_000 }, '^none$'),
        ],
        parameters: [{ vhost, component: 'federation-upstream', name: 'mover', value: {} }],
        exchanges: [
          { vhost, name: 'amq.topic', type: 'topic' },
          { vhost, name: 'amq.rabbitmq.log', type: 'topic' },
          { vhost, name: 'latest', type: 'x-lvc' },
        ],
        queues: [
          { vhost, name: 'amq.gen-abc' },
          { vhost, name: 'old', arguments: { 'x-queue-type': 'quorum', 'x-queue-mode': 'lazy' } },
        ],
        bindings: [
          binding('events', 'amq.gen-abc'),
          binding('latest', 'orders'),
          binding('events', 'latest', 'exchange'),
          binding('amq.rabbitmq.event', 'orders'),
          binding('amq.topic', 'orders'),
        ],
      });
      const { status, body } = await call(server, 'POST', path, file);
      expect(status).toBe(200);
      const { skipped } = body as { skipped: { kind: string; name: string }[] };
      expect(skipped[0]).toEqual({
        kind: 'policy',
        vhost,
        name: 'federated',
        reason: 'unsupported keys: federation-upstream-set',
      });
      expect(skipped.slice(1).map(({ kind, name }) => `${kind} ${name}`)).toEqual([
        'policy mixed',
        'parameter mover',
        'exchange amq.rabbitmq.log',
        'exchange latest',
        'queue amq.gen-abc',
        'queue old',
        'binding events -> amq.gen-abc',
        'binding latest -> orders',
        'binding events -> latest',
        'binding amq.rabbitmq.event -> orders',
      ]);
      expect(await get(server, `definitions/${vhost}`)).toMatchObject({
        policies: [
          { name: 'bounded' },
          { name: 'federated' },
          { name: 'mixed', definition: { expires: 60_000 } },
        ],
        exchanges: [{ name: 'events' }],
        queues: [{ name: 'orders' }, { name: 'scratch' }, { name: 'old', type: 'quorum' }],
        bindings: [{ source: 'amq.topic' }, { source: 'events' }],
      });
    },
  );

  it('lets a policy that has only the keys of a plug-in keep a weaker one away', async () => {
    const server = await start();
    const federated = {
      ...policy('federated', { 'federation-upstream-set': 'all', on: true }, '^orders$'),
      priority: 1,
    };
    await post(server, JSON.stringify(withEntries({ policies: [federated] })));
    await post(server, JSON.stringify(await get(server, 'definitions')));
    expect(await get(server, `queues/${vhost}/orders`)).toMatchObject({ policy: 'federated' });
    expect(await get(server, `queues/${vhost}/scratch`)).toMatchObject({ policy: 'bounded' });
  });

  it('answers 204 and names skipped parameters in a header', async () => {
    const parameters = [{ vhost, component: 'federation-upstream', name: 'möver\n' }];
    const { status, headers } = await post(await start(), JSON.stringify({ parameters }));
    expect([status, headers.get('x-polymq-skipped')]).toEqual([
      204,
      "1: parameter 'm?ver?' (unsupported component: federation-upstream)",
    ]);
  });

  it('takes the file from a form', async () => {
    const server = await start();
    const form = new FormData();
    form.set('other', '{}');
    expect(await (await post(server, form)).text()).toContain("a field named 'file'");
    form.set('file', new Blob([JSON.stringify(VALID)]), 'definitions.json');
    expect((await post(server, form)).status).toBe(204);
    expect(await get(server, `queues/${vhost}/orders`)).toMatchObject({ policy: 'bounded' });
  });

  it('reads the password hashes of RabbitMQ 3.5 as MD5', async () => {
    const server = await start();
    const hash = hashPassword('secret', new Uint8Array(4), 'rabbit_password_hashing_md5');
    const users = [{ name: 'boss', password_hash: hash, tags: 'administrator' }];
    await call(server, 'POST', 'definitions', { rabbit_version: '3.5.7', users });
    expect((await call(server, 'GET', 'whoami', undefined, 'boss:secret')).status).toBe(200);
  });
});
