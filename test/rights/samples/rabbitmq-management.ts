import { allRoutes } from '../../../src/connectors/amqp/management/routes/index.ts';
import { httpApi } from '../http.ts';
import {
  audited,
  failing,
  filtered,
  guarded,
  keep,
  open,
  until,
  type Protocol,
  type Step,
} from '../sample.ts';
import { A, B, bound, consume, ends, exchange, filled, queue, replyQueue, TEMPORARY } from './amqp.ts';

const call = httpApi('amqp-management', '/api/');
const gets = (paths: string): Step[] => paths.split(/\s+/).map((path) => call(`GET ${path}`));
const administered = (requests: readonly Step[], ...setUp: Step[]) =>
  requests.map((request) => guarded('all amqp', request, ...setUp));

/** Creating, reading and deleting something that only administrators may use. */
function lifeCycle(path: string, body: object, lists: string, ...setUp: Step[]) {
  const put = call(`PUT ${path}`, body);
  return [
    ...administered([put], ...setUp),
    ...administered([...gets(lists), call(`DELETE ${path}`)], ...setUp, put),
  ];
}

const take = (name: string) =>
  call(`POST queues/%2F/${name}/get`, { count: 1, ackmode: 'ack_requeue_false', encoding: 'auto' });
const message = { properties: {}, routing_key: '$a', payload: 'x', payload_encoding: 'string' };
const user = call('PUT users/$a', { password: '$secret', tags: '' });
const WHOLE_BROKER = 'all amqp, all polymq.admin';

/** The same for RabbitMQ's users and their permissions, which the access rules do not limit. */
function ofUsers(path: string, body: object, lists: string) {
  const put = call(`PUT ${path}`, body);
  return [
    guarded(WHOLE_BROKER, put, user),
    ...administered(gets(lists), user, put),
    guarded(WHOLE_BROKER, call(`DELETE ${path}`), user, put),
  ];
}

const vhost = call('PUT vhosts/$b', {});
const protect = call('POST vhosts/$b/deletion/protection', {});
const topicPermission = { exchange: 'x', write: '', read: '' };
const consuming = [
  queue('$a'),
  consume('$a'),
  keep(
    {
      connection: 'consumer_details.0.channel_details.connection_name',
      channel: 'consumer_details.0.channel_details.name',
    },
    call('GET queues/%2F/$a'),
  ),
];
const putShovel = call('PUT parameters/shovel/%2F/$c', {
  value: { 'src-uri': 'amqp://', 'src-queue': '$a', 'dest-uri': 'amqp://', 'dest-queue': '$b' },
});
const shovel = [queue('$a'), queue('$b'), putShovel, until(/"consumers":1/, call('GET queues/%2F/$a'))];

/** Stands in for the API, of which the routes only keep parts while they are listed. */
const unusedApi: never = new Proxy({}, { get: () => unusedApi }) as never;

export const RABBITMQ_MANAGEMENT: Protocol = {
  name: "RabbitMQ's management API",
  operations: Object.fromEntries(
    allRoutes(unusedApi).map(({ method, path, rights }) => [`${method} ${path.join('/')}`, rights]),
  ),
  refusal: /HTTP 401.*not_authori[sz]ed|HTTP 404.*Not Found/,
  samples: [
    ...gets(`overview cluster-name extensions feature-flags deprecated-features deprecated-features/used auth auth/attempts/node whoami
      healthchecks/node healthchecks/node/polymq@localhost rebalance/queues vhosts vhosts/%2F`).map(
      (request) => open(request, ...filled),
    ),
    ...[
      'alarms',
      'local-alarms',
      'certificate-expiration/1/days',
      'protocol-listener/amqp',
      'virtual-hosts',
      'node-is-mirror-sync-critical',
      'node-is-quorum-critical',
      'ready-to-serve-clients',
    ].map((check) => open(call(`GET health/checks/${check}`))),
    open(failing(/HTTP 503/, call('GET health/checks/port-listener/1'))),
    guarded('read+write amqp.default.aliveness-test', call('GET aliveness-test/%2F')),

    ...gets('queues queues/%2F bindings bindings/%2F').map((request) =>
      filtered(`any ${A}`, request, ...bound),
    ),
    ...gets('exchanges exchanges/%2F').map((request) => filtered(`any ${B}`, request, ...bound)),
    ...[
      ...gets('queues/%2F/$a queues/%2F/$a/bindings'),
      call('POST queues/%2F/$a/actions', { action: 'sync' }),
    ].map((request) => guarded(`any ${A}`, request, ...bound)),
    ...gets('exchanges/%2F/$b exchanges/%2F/$b/bindings/source exchanges/%2F/$b/bindings/destination').map(
      (request) => guarded(`any ${B}`, request, ...bound),
    ),
    guarded(
      `manage+read ${A}, write ${B}`,
      call('PUT queues/%2F/$a', { durable: true, arguments: { 'x-dead-letter-exchange': '$b' } }),
    ),
    guarded(
      `manage+read ${A}, write ${B}`,
      call('PUT exchanges/%2F/$a', { type: 'fanout', arguments: { 'alternate-exchange': '$b' } }),
    ),
    guarded(`manage ${A}`, call('DELETE queues/%2F/$a'), ...filled),
    guarded(`manage ${B}`, call('DELETE exchanges/%2F/$b'), ...bound),
    audited(guarded(`read ${A}`, call('DELETE queues/%2F/$a/contents'), ...filled)),
    guarded(`read ${A}`, take('$a'), ...filled),
    guarded(`read ${TEMPORARY}`, take('$temporary'), ...replyQueue(false)),
    guarded(`write ${A}`, call('POST exchanges/%2F/amq.default/publish', message), ...bound),
    guarded(`write ${B}`, call('POST exchanges/%2F/$b/publish', message), ...bound),
    ...Object.entries({ q: ends, e: [exchange('$a'), exchange('$b')] }).flatMap(([type, setUp]) => {
      const path = `bindings/%2F/e/$b/${type}/$a`;
      const bind = call(`POST ${path}`, { routing_key: 'k' });
      return [
        guarded(`write ${A}, read ${B}`, bind, ...setUp),
        guarded(`write ${A}, read ${B}`, call(`DELETE ${path}/k`), ...setUp, bind),
        ...gets(`${path} ${path}/k`).map((request) => guarded(`any ${A}, any ${B}`, request, ...setUp, bind)),
      ];
    }),

    ...[
      ...gets(
        'connections connections/username/red vhosts/%2F/connections vhosts/%2F/channels channels consumers consumers/%2F',
      ),
      call('DELETE connections/username/red'),
    ].map((request) => open(request, ...consuming)),
    ...[
      ...gets('connections/$%connection connections/$%connection/channels channels/$%channel'),
      call('DELETE connections/$%connection'),
    ].map((request) => ({ ...open(request, ...consuming), isPrivate: true })),

    ...administered(
      [
        ...gets('nodes nodes/$%node'),
        call('PUT cluster-name', { name: 'other' }),
        call('POST rebalance/queues', {}),
        call('PUT feature-flags/quorum_queue/enable', {}),
      ],
      keep({ node: '0.name' }, call('GET nodes')),
    ),
    ...gets('federation-links federation-links/%2F').map((request) =>
      open(failing(/not support federation/, request)),
    ),
    ...administered([vhost]),
    ...administered([call('DELETE vhosts/$b'), protect], vhost),
    ...administered([call('DELETE vhosts/$b/deletion/protection')], vhost, protect),
    ...administered(gets('definitions definitions/%2F'), ...bound).map(audited),
    ...['definitions', 'definitions/%2F'].map((path) =>
      guarded(
        `all amqp, write ${A}, read ${B}`,
        call(`POST ${path}`, {
          bindings: [
            { vhost: '/', source: '$b', destination: '$a', destination_type: 'queue', routing_key: '' },
          ],
        }),
        ...ends,
      ),
    ),
    ...['policies', 'operator-policies'].flatMap((list) => {
      const put = call(`PUT ${list}/%2F/$a`, { pattern: '^$a', definition: { 'max-length': 5 } });
      return [
        ...administered([put], ...filled),
        ...administered([call(`DELETE ${list}/%2F/$a`)], ...filled, put),
        guarded(`any ${A}`, call(`GET ${list}/%2F/$a`), ...filled, put),
        ...gets(`${list} ${list}/%2F`).map((request) => filtered(`any ${A}`, request, ...filled, put)),
      ];
    }),
    ...lifeCycle('global-parameters/$a', { value: '$secret' }, 'global-parameters global-parameters/$a'),
    ...lifeCycle('vhost-limits/$b/max-queues', { value: 5 }, 'vhost-limits vhost-limits/$b', vhost),
    // A shovel whose owner lacks the rights to its ends is accepted, and waits.
    guarded('all amqp', putShovel, queue('$a'), queue('$b')),
    ...administered(
      [
        ...gets(
          'parameters parameters/shovel parameters/shovel/%2F parameters/shovel/%2F/$c shovels shovels/%2F shovels/vhost/%2F/$c',
        ),
        ...['parameters/shovel/%2F/$c', 'shovels/vhost/%2F/$c', 'shovels/vhost/%2F/$c/restart'].map((path) =>
          call(`DELETE ${path}`),
        ),
      ],
      ...shovel,
    ),
    ...ofUsers('users/$b', { password: '$secret', tags: '' }, 'users users/$b users/without-permissions'),
    guarded(WHOLE_BROKER, call('POST users/bulk-delete', { users: ['$a'] }), user),
    ...lifeCycle('user-limits/$a/max-channels', { value: 5 }, 'user-limits user-limits/$a', user),
    ...Object.entries({
      permissions: { configure: '', write: '', read: '' },
      'topic-permissions': topicPermission,
    }).flatMap(([list, body]) =>
      ofUsers(`${list}/%2F/$a`, body, `${list} users/$a/${list} vhosts/%2F/${list} ${list}/%2F/$a`),
    ),
    guarded(
      WHOLE_BROKER,
      call('DELETE topic-permissions/%2F/$a/x'),
      user,
      call('PUT topic-permissions/%2F/$a', topicPermission),
    ),
  ],
};
