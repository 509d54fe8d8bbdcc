import { ADMIN_RIGHTS } from '../../../src/ops/api/security/rights.ts';
import { api, create } from '../http.ts';
import {
  audited,
  failing,
  filtered,
  guarded,
  held,
  keep,
  open,
  step,
  witnessed,
  type Protocol,
  type Step,
} from '../sample.ts';
import { readConnections } from '../state.ts';
import { replyQueue, TEMPORARY } from './amqp.ts';
import { committed, withRecord } from './kafka.ts';
import { RESOURCE_SAMPLES } from './resource-kinds.ts';
import { register } from './schema-registry.ts';
import { sendText } from './sns.ts';

const messages = { messages: [{ body: '$secret' }] };
const send = api('POST queues/$a/messages', messages);
const queue = (name: string) => create('native-queue', { name });
const filled = [queue('$a'), send];
/** A queue without a consumer is a problem only after a minute. */
const waitForConsumer = step('wait for a consumer', '', ({ scene }) =>
  api('POST test/clock', { advanceMs: 60_000 }).run(scene.as('root')),
);
const append = api('POST logs/$a/events', messages);
const logged = [create('native-log', { name: '$a' }), append];
const alias = api('POST aliases', { alias: '$b', channel: '$a' });
const administered = (request: Step, ...setUp: Step[]) => guarded('all polymq.admin', request, ...setUp);
const addUser = api('POST users', { name: '$a', read: ['$a'] });
const addFault = keep({ id: 'id' }, api('POST test/faults', { channel: '$a', kind: 'duplicate' }));
const findConnection = step('find the connection', '', async ({ scene }) =>
  scene.values.set('connection', (await readConnections(scene))[0]),
);

/** Waits for the result of a plan or an apply, and takes a refused step for a refused request. */
const declare = (action: string, key: string): Step => {
  const request = api(`POST declarations/${action}`, {
    files: [{ name: '$a', lists: { [key]: ['["$a"]'] } }],
  });
  return {
    ...request,
    async run(caller) {
      let run = (await request.run(caller)) as { id: string; result?: { refusals: unknown[] } };
      while (run.result === undefined)
        run = (await api(`GET declarations/runs/${run.id}`).run(caller)) as typeof run;
      if (run.result.refusals.length > 0) throw new Error(`HTTP 403 ${JSON.stringify(run.result.refusals)}`);
      return run;
    },
  };
};

/** Only one backup can be open, so it ends with its scene. */
const backUp = step('POST /api/v1/backups', '', async (caller) => {
  await keep({ id: 'id', node: 'partitions.0.node' }, api('POST backups')).run(caller);
  caller.track(() => api('DELETE backups/$id').run(caller.scene.as('root')));
});

const reads = (channel: string): Step[] => [
  api(`GET queues/${channel}/messages`),
  api(`GET queues/${channel}/browse`),
  api(`GET queues/${channel}/groups`),
  api(`POST queues/${channel}/search`, {}),
  api(`POST queues/${channel}/purge`, {}),
  api(`POST queues/${channel}/delete-messages`, { filter: {} }),
  api(`GET watch?channel=${channel}`),
];

export const ADMIN_API: Protocol = {
  name: 'the admin API',
  operations: ADMIN_RIGHTS,
  refusal: /HTTP 403.*"forbidden"|HTTP 404.*"not.found"/,
  samples: [
    ...[
      'overview',
      'history',
      'openapi.json',
      'protocols',
      'resource-kinds',
      'security',
      'trace/settings',
      'sign-in',
      'channels/$a',
    ].map((path) => open(api(`GET ${path}`), ...filled)),
    // This broker has no identity provider, and is no cluster.
    ...['start', 'finish'].map((part) => open(failing(/HTTP 412/, api(`POST sign-in/${part}`, {})))),
    guarded('any $a', failing(/HTTP 404/, api('GET cluster?channel=$a')), ...filled),
    guarded('read polymq.metrics', api('GET /metrics'), ...filled),
    ...['channels', 'queues', 'resources', 'topology'].map((path) =>
      filtered('any $a', api(`GET ${path}`), ...filled),
    ),
    filtered('any $a', api('GET problems'), ...filled, waitForConsumer),
    filtered('any $a EventsStore', api('GET logs'), ...logged),
    filtered('any $a', api('GET /v1/stats/queues'), ...filled),
    filtered('any $a EventsStore', api('GET /v1/stats/events_stores'), ...logged),
    guarded(
      'read $a',
      failing(/needs a WebSocket/, api('GET /v1/stats/attach?channel=$a&kind=queue')),
      ...filled,
    ),
    filtered('any $a Queues|EventsStore', api('GET aliases'), ...filled, alias),
    filtered('any kafka.$a', api('GET subjects'), register),
    guarded('any kafka.$a', api('GET subjects/$a-value'), register),
    audited(filtered('read $a', api('GET trace?channel=$a'), ...filled)),
    filtered(`read ${TEMPORARY}`, api(`GET trace?channel=${TEMPORARY}&text=opsecre`), ...replyQueue(true)),
    filtered('read sns.', api('GET captures'), sendText),
    ...witnessed(api('GET captures'), filtered('read sns.', api('DELETE captures'), sendText)),

    guarded('any $a', api('GET queues/$a'), ...filled),
    guarded('manage $a', api('DELETE queues/$a?force=true'), ...filled),
    ...[
      send,
      api('POST queues/$a/publish', { body: 'x' }),
      api('POST resources/native-queue/$a/publish', { body: 'x' }),
    ].map((request) => guarded('write $a', request, ...filled)),
    ...[...reads('$a'), api('POST resources/native-queue/$a/purge', {})].map((request) =>
      audited(guarded('read $a', request, ...filled)),
    ),
    ...[...reads(TEMPORARY), api(`POST queues/${TEMPORARY}/receive`, {})].map((request) =>
      guarded(`read ${TEMPORARY}`, request, ...replyQueue(true)),
    ),
    guarded('read $a', api('POST queues/$a/receive', {}), ...filled),
    guarded(
      'read $a',
      api('GET queues/$a/messages/$ref'),
      ...filled,
      keep({ ref: 'messages.0.ref' }, api('GET queues/$a/browse')),
    ),
    guarded(
      'read $a',
      api('POST queues/$a/settle', { action: 'ack', receipts: ['$receipt'] }),
      ...filled,
      keep({ receipt: 'messages.0.receipt' }, api('POST queues/$a/receive', { leaseMs: 600_000 })),
    ),
    ...[
      api('POST queues/$a/move', { to: '$b' }),
      api('POST queues/$a/redrive', { to: '$b', filter: {} }),
    ].map((request) => audited(guarded('read $a, write $b', request, ...filled, queue('$b')))),
    audited(guarded('manage $a', api('POST resources/native-queue/$a/pause', {}), ...filled)),
    audited(
      guarded(
        'manage $a',
        api('POST resources/native-queue/$a/resume', {}),
        ...filled,
        api('POST resources/native-queue/$a/pause', {}),
      ),
    ),
    guarded('write $a EventsStore', append, ...logged),
    guarded('read $a EventsStore', api('GET logs/$a/events'), ...logged),
    guarded('write $a Events', api('POST events/$a', messages)),
    guarded('read $a Events', api('GET events/$a')),
    guarded('all $a, all $b', alias, ...filled),
    guarded('all $a', api('DELETE aliases/$b'), ...filled, alias),

    ...RESOURCE_SAMPLES,
    guarded('any $a', api('GET resources/native-queue/$a/history'), ...filled),
    audited(guarded('read kafka.$a', api('POST resources/kafka-topic/$a/records', {}), ...withRecord)),
    audited(guarded('read kafka.~group.$b', api('POST resources/kafka-group/$b/pause', {}), ...committed)),
    audited(
      guarded(
        'read kafka.~group.$b, read kafka.$a',
        api('POST resources/kafka-group/$b/reset-offsets', { to: 'earliest', topic: '$a' }),
        ...committed,
      ),
    ),

    ...['memory', 'strict', 'connections', 'audit', 'users', 'test/clock', 'test/faults', 'test/report'].map(
      (path) => administered(api(`GET ${path}`)),
    ),
    audited(administered(api('DELETE connections/$connection'), ...replyQueue(true), findConnection)),
    audited(administered(backUp)),
    audited(
      administered(
        api('POST backups/$id/read', { node: '$node', partition: 0, of: 'state', ranges: [[0, 1]] }),
        backUp,
      ),
    ),
    ...['PUT', 'DELETE'].map((method) => administered(api(`${method} backups/$id`), backUp)),
    audited(
      administered(api('POST migrations/rabbitmq/import', { definitions: '{"vhosts":[{"name":"$a"}]}' })),
    ),
    guarded('manage sqs.$a', declare('plan', 'connectors.aws.queues')),
    audited(guarded('manage sqs.$a', declare('apply', 'connectors.aws.queues'))),
    audited(guarded('manage kafka.$a', declare('apply', 'connectors.kafka.topics'))),
    held(
      '',
      api('GET declarations/runs/$id'),
      keep({ id: 'id' }, api('POST declarations/plan', { files: [{ name: '$a', lists: {} }] })),
    ),
    administered(addUser),
    ...[
      api('PATCH users/$a', { grant: { read: ['$b'] } }),
      api('POST users/$a/rotate', {}),
      api('GET users/$a/deliveries'),
      api('DELETE users/$a'),
    ].map((request) => administered(request, addUser)),
    ...witnessed(
      api('GET test/faults'),
      administered(addFault, ...filled),
      ...['', '/$id'].map((path) => administered(api(`DELETE test/faults${path}`), ...filled, addFault)),
    ),
    administered(api('POST test/wait', { channel: '$a' }), ...filled),
    administered(api('POST test/expect-no-message', { channel: '$a', timeoutMs: 1 }), queue('$a')),
    administered(api('POST test/idle', { channel: '$a' }), queue('$a')),
    administered(
      failing(/No consumer/, api('POST test/consumer', { channel: '$a', timeoutMs: 0 })),
      queue('$a'),
    ),
    // A real outage would cut the connections of the other samples.
    administered(failing(/mode/, api('POST test/outage', { mode: 'none' }))),
    administered(api('DELETE test/outage')),
    administered(api('POST test/trace', { problems: true }), ...filled),
    administered(api('POST test/clock', { advanceMs: 1 })),
    administered(api('POST test/reset', {}), ...filled),
    ...witnessed(
      api('GET trace/settings'),
      audited(administered(api('PUT trace/settings', { enable: false }))),
    ),
  ],
};
