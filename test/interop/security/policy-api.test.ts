import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { urlOf } from '../../support/broker/server.js';
import { as, listeners, live, log, queue, unsubscribed } from './native-calls.js';
import {
  Denied,
  testCases,
  testComplete,
  useRuledServer,
  type PolicyCase,
  type Right,
} from './policy-cases.js';

const server = useRuledServer();

async function ask(method: string, path: string, body?: object): Promise<Record<string, unknown>> {
  const answer = await fetch(`${urlOf(server().running, 'api')}${path}`, {
    method,
    headers: {
      'x-client-id': 'somebody',
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await answer.text();
  if (answer.status === 403)
    throw new Denied({ status: 403, error: (JSON.parse(text) as { error: string }).error });
  if (!answer.ok) throw new Error(`${answer.status} ${text}`);
  return text.startsWith('{') ? (JSON.parse(text) as Record<string, unknown>) : {};
}

const change = (...changes: Parameters<ReturnType<typeof server>['running']['broker']['change']>[0]) =>
  server().running.broker.change(changes);
async function prepare(): Promise<void> {
  const { broker } = server().running;
  for (const channel of ['q', 'to'].map(as)) await change({ do: 'create-queue', channel, ifMissing: true });
  await change({ do: 'create-log', channel: as('l'), ifMissing: true });
  await broker.send([{ channel: as('q'), body: Buffer.from('x') }]);
  for (const { alias } of broker.aliases()) await change({ do: 'remove-alias', alias });
}
const messages = [{ body: 'x' }];
function row(route: string, needs: readonly Right[], path: string, body?: object): PolicyCase {
  const [method = ''] = route.split(' ');
  return {
    operation: route,
    needs,
    prepare,
    run: () => ask(method, path, body),
  };
}
const both = (name: string): readonly Right[] => [queue(name, 'Read'), queue(name, 'Write')];

const ADMINISTRATOR: readonly Right[] = (
  ['Queues', 'EventsStore', 'Events', 'Commands', 'Queries'] as const
).flatMap((kind) =>
  (['Read', 'Write'] as const).map((access) => ({ kind, access, channel: 'polymq.admin' })),
);

/** A route on an open backup. `prepare` closes the backup of the case before. */
let backup = { id: 'none', partitions: [{ node: '' }] };
function backupRow(route: string, body?: object): PolicyCase {
  const [method = '', path = ''] = route.split(' ');
  return {
    operation: route,
    needs: ADMINISTRATOR,
    prepare: async () => {
      await ask('DELETE', `/api/v1/backups/${backup.id}`);
      if (path.includes(':id')) backup = (await ask('POST', '/api/v1/backups')) as typeof backup;
    },
    run: async () => {
      const node = backup.partitions[0]?.node;
      const answer = await ask(method, path.replace(':id', backup.id), body && { ...body, node });
      if ('id' in answer) backup = answer as typeof backup;
    },
  };
}

let resources = 0;

/** A route on a new SQS queue. Without an `access`, the rules hide the queue and the route must answer 404. */
function resourceRow(route: string, access?: Right['access'], body?: object): PolicyCase {
  const [method = '', path = ''] = route.split(' ');
  const name = `r${++resources}`;
  const run = (): Promise<unknown> => ask(method, path.replace(':kind/:id', `sqs-queue/${name}`), body);
  return {
    operation: route,
    needs: access === undefined ? [] : [queue(`sqs.${name}`, access)],
    prepare: async () => {
      await ask('POST', '/api/v1/resources/sqs-queue', { name });
    },
    run: access !== undefined ? run : () => expect(run()).rejects.toThrow('404'),
  };
}

const ROWS: readonly PolicyCase[] = [
  ...[
    '/health',
    '/ready',
    '/ready/consumers',
    '/metrics',
    '/api/v1/openapi.json',
    '/api/v1/overview',
    '/api/v1/queues',
    '/api/v1/logs',
    '/api/v1/channels',
    '/api/v1/aliases',
    '/api/v1/resources',
    '/api/v1/protocols',
    '/api/v1/security',
    '/api/v1/sign-in',
    '/api/v1/resource-kinds',
    '/api/v1/history',
    '/api/v1/topology',
    '/api/v1/trace/settings',
    '/api/v1/captures',
    '/api/v1/subjects',
  ].map((path) => row(`GET ${path}`, [], path)),
  {
    ...row('GET /api/v1/cluster', [], '/api/v1/cluster'),
    run: () =>
      ask('GET', '/api/v1/cluster').catch((error: unknown) => expect(String(error)).toContain('404')),
  },
  resourceRow('GET /api/v1/resources/:kind/:id'),
  resourceRow('GET /api/v1/resources/:kind/:id/history'),
  // test/interop/kafka/resources.test.ts has the rights that these two need.
  resourceRow('POST /api/v1/resources/:kind/:id/records', undefined, {}),
  resourceRow('POST /api/v1/resources/:kind/:id/reset-offsets', undefined, { to: 'latest' }),
  resourceRow('PATCH /api/v1/resources/:kind/:id', 'Write', { attributes: { DelaySeconds: 1 } }),
  resourceRow('DELETE /api/v1/resources/:kind/:id', 'Write'),
  resourceRow('POST /api/v1/resources/:kind/:id/purge', 'Read', {}),
  row('POST /api/v1/resources/:kind', [queue('sqs.new', 'Write')], '/api/v1/resources/sqs-queue', {
    name: 'new',
  }),
  row('GET /api/v1/connections', ADMINISTRATOR, '/api/v1/connections'),
  row('GET /api/v1/memory', ADMINISTRATOR, '/api/v1/memory'),
  row('GET /api/v1/strict', ADMINISTRATOR, '/api/v1/strict'),
  // A subject that the caller may not see looks like one that does not exist.
  {
    ...row('GET /api/v1/subjects/:subject', [], ''),
    run: () =>
      ask('GET', '/api/v1/subjects/orders-value').catch((error: unknown) => {
        if (error instanceof Denied) throw error;
        expect(String(error)).toContain('404');
      }),
  },
  {
    ...row('DELETE /api/v1/connections/:id', ADMINISTRATOR, ''),
    run: () =>
      ask('DELETE', '/api/v1/connections/amqp-0').catch((error: unknown) => {
        if (error instanceof Denied) throw error;
        expect(String(error)).toContain('no open connection');
      }),
  },
  row('GET /api/v1/audit', ADMINISTRATOR, '/api/v1/audit'),
  // This broker has neither users nor a provider, which only an allowed caller learns.
  ...[
    'GET users',
    'POST users',
    'PATCH users/:name',
    'DELETE users/:name',
    'POST users/:name/rotate',
    'POST sign-in/start',
    'POST sign-in/finish',
  ].map((route) => {
    const [method = '', path = ''] = route.replace(' ', ' /api/v1/').split(' ');
    return {
      ...row(`${method} ${path}`, path.includes('users') ? ADMINISTRATOR : [], path),
      run: () =>
        ask(method, path).catch((error: unknown) => {
          if (error instanceof Denied) throw error;
          expect(String(error)).toContain('412');
        }),
    };
  }),
  row('DELETE /api/v1/captures', [], '/api/v1/captures'),
  row('GET /api/v1/trace', [], '/api/v1/trace?channel=q'),
  row('PUT /api/v1/trace/settings', ADMINISTRATOR, '/api/v1/trace/settings', { enable: false }),
  backupRow('POST /api/v1/backups'),
  backupRow('PUT /api/v1/backups/:id'),
  backupRow('DELETE /api/v1/backups/:id'),
  backupRow('POST /api/v1/backups/:id/read', { partition: 0, of: 'state', ranges: [[0, 1]] }),
  row('GET /api/v1/queues/:channel', [queue('q', 'Sight')], '/api/v1/queues/q'),
  row('POST /api/v1/queues/:channel/messages', [queue('q', 'Write')], '/api/v1/queues/q/messages', {
    messages,
  }),
  {
    ...row('POST /api/v1/queues/:channel/messages', [queue('q', 'Write')], '/api/v1/queues/q/messages', {
      messages: [...messages, ...messages],
    }),
    what: 'several',
  },
  row('GET /api/v1/queues/:channel/messages', [queue('q', 'Read')], '/api/v1/queues/q/messages'),
  row('POST /api/v1/queues/:channel/receive', [queue('q', 'Read')], '/api/v1/queues/q/receive', {}),
  row('POST /api/v1/queues/:channel/settle', [queue('q', 'Read')], '/api/v1/queues/q/settle', {
    action: 'ack',
    receipts: ['999-1-q'],
  }),
  row('GET /api/v1/channels/:channel', [], '/api/v1/channels/q'),
  row('DELETE /api/v1/queues/:channel', [queue('q', 'Write')], '/api/v1/queues/q?force=true'),
  row('POST /api/v1/queues/:channel/purge', [queue('q', 'Read')], '/api/v1/queues/q/purge', {}),
  row(
    'POST /api/v1/queues/:channel/move',
    [queue('q', 'Read'), queue('to', 'Write')],
    '/api/v1/queues/q/move',
    {
      to: 'to',
    },
  ),
  row('GET /api/v1/queues/:channel/browse', [queue('q', 'Read')], '/api/v1/queues/q/browse'),
  {
    ...row('GET /api/v1/queues/:channel/messages/:ref', [queue('q', 'Read')], ''),
    run: async () => {
      const [first] = await server().running.broker.peek(as('q'), 1);
      return ask('GET', `/api/v1/queues/q/messages/${first?.sequence}-${first?.enqueuedAt}`);
    },
  },
  row('POST /api/v1/queues/:channel/search', [queue('q', 'Read')], '/api/v1/queues/q/search', {}),
  row(
    'POST /api/v1/queues/:channel/delete-messages',
    [queue('q', 'Read')],
    '/api/v1/queues/q/delete-messages',
    { filter: {} },
  ),
  row(
    'POST /api/v1/queues/:channel/redrive',
    [queue('q', 'Read'), queue('to', 'Write')],
    '/api/v1/queues/q/redrive',
    { filter: {}, to: 'to' },
  ),
  row('POST /api/v1/queues/:channel/publish', [queue('q', 'Write')], '/api/v1/queues/q/publish', {
    body: 'x',
  }),
  row(
    'POST /api/v1/resources/:kind/:id/publish',
    [queue('q', 'Write')],
    '/api/v1/resources/native-queue/q/publish',
    { body: 'x' },
  ),
  row('POST /api/v1/logs/:channel/events', [log('l', 'Write')], '/api/v1/logs/l/events', { messages }),
  {
    ...row('GET /api/v1/logs/:channel/events', [log('l', 'Read')], '/api/v1/logs/l/events'),
    prepare: async () => {
      await prepare();
      await server().running.broker.append([{ channel: as('l'), body: Buffer.from('x') }]);
    },
  },
  row('POST /api/v1/events/:channel', [live('Events', 'e', 'Write')], '/api/v1/events/e', { messages }),
  {
    ...row('GET /api/v1/events/:pattern', [live('Events', 'e', 'Read')], '/api/v1/events/e'),
    run: async () => {
      const leaving = new AbortController();
      const url = `${urlOf(server().running, 'api')}/api/v1/events/e`;
      const answer = await fetch(url, { headers: { 'x-client-id': 'somebody' }, signal: leaving.signal });
      if (answer.status === 403)
        throw new Denied({ status: 403, error: ((await answer.json()) as { error: string }).error });
      expect(listeners(server().running, 'events', 'e')()).toBe(1);
      leaving.abort();
      await unsubscribed(server().running);
    },
  },
  {
    ...row('GET /api/v1/watch', [queue('q', 'Read')], ''),
    run: async () => {
      const url = `${urlOf(server().running, 'api')}/api/v1/watch?channel=q`;
      const answer = await fetch(url, { headers: { 'x-client-id': 'somebody' } });
      if (answer.status === 403)
        throw new Denied({ status: 403, error: ((await answer.json()) as { error: string }).error });
      expect(answer.status).toBe(200);
      await answer.body?.cancel();
    },
  },
  row('POST /api/v1/aliases', [...both('q'), ...both('q-alias')], '/api/v1/aliases', {
    alias: 'q-alias',
    channel: 'q',
  }),
  {
    ...row('DELETE /api/v1/aliases/:alias', both('q'), '/api/v1/aliases/q-alias'),
    prepare: async () => {
      await prepare();
      await change({ do: 'set-alias', alias: as('q-alias'), channel: as('q') });
    },
  },
];

/** Routes as the sources add them. */
const SOURCES = new URL('../../../src/ops/api/', import.meta.url);
const sources = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts') && !file.endsWith('.test.ts'))
  .map((file) => readFileSync(new URL(file, SOURCES), 'utf8'));
const routes = sources.flatMap((source) => [
  ...[...source.matchAll(/app\.(get|post|put|patch|delete)(?:<[^(]*>)?\(\s*'([^']+)'/g)].map(
    ([, method = '', path = '']) => `${method.toUpperCase()} ${path}`,
  ),
  // What is answered before it is known who asks.
  ...[...source.matchAll(/case '(\/[\w/]+)':/g)].map(([, path = '']) => `GET ${path}`),
]);

describe('the admin API', () => {
  testComplete(ROWS, routes);
  testCases(server, ROWS, () => ({ status: 403, error: 'forbidden' }));

  it('lists leave out what a client has no right to', async () => {
    server().allowAll();
    await prepare();
    await change({ do: 'create-log', channel: as('l-unseen'), ifMissing: true });
    await change({ do: 'set-alias', alias: as('to-alias'), channel: as('to') });
    server().allow([queue('q', 'Write'), log('l', 'Read')]);
    const named = async (list: string): Promise<unknown> =>
      ((await ask('GET', `/api/v1/${list}`))[list] as { channel: string }[]).map(({ channel }) => channel);
    expect(await named('queues')).toEqual(['q']);
    expect(await named('logs')).toEqual(['l']);
    expect(await named('channels')).toEqual(['l', 'q']);
    expect(await named('resources')).toEqual(['l', 'q']);
    expect(await named('aliases')).toEqual([]);
    expect(await ask('GET', '/api/v1/resources?sort=ready')).toMatchObject({
      total: 2,
      counts: { 'native-queue': 1, alias: 0 },
    });
  });

  it('leaves out of the topology and the links what a client has no right to', async () => {
    server().allowAll();
    for (const name of ['seen', 'unseen']) await ask('POST', '/api/v1/resources/sqs-queue', { name });
    await ask('POST', '/api/v1/resources/sns-topic', { name: 'seen' });
    for (const name of ['seen', 'unseen', 'unseen-and-missing'])
      await ask('POST', '/api/v1/resources/sns-subscription', { topic: 'seen', queue: name });
    await ask('PATCH', '/api/v1/resources/sqs-queue/unseen', {
      deadLetter: { queue: 'seen', maxReceiveCount: 1 },
    });
    server().allowMatching('s[qn]s\\.seen');
    expect(await ask('GET', '/api/v1/topology')).toMatchObject({
      nodes: [{ id: 'sns-topic:seen', problems: [] }, { id: 'sqs-queue:seen' }],
      edges: [{ from: 'sns-topic:seen', to: 'sqs-queue:seen' }],
      total: 2,
    });
    expect(await ask('GET', '/api/v1/resources/sqs-queue/seen')).toMatchObject({
      related: [{ kind: 'sns-subscription' }],
    });
    await expect(ask('GET', '/api/v1/topology?focus=sqs-queue:unseen')).rejects.toThrow('404');
  });
});
