import { consumerCount, exchangeTypesOf } from '../../model/types.ts';
import { rulesOf } from '../../rabbitmq-versions.ts';
import type { Vhost } from '../../topology/vhost.ts';
import type { Api } from '../api.ts';
import { declareQueue } from '../definitions/declarations.ts';
import { featureRoutes } from './features.ts';
import { failed, healthRoutes, protocolOf } from './health.ts';
import { notFound } from '../http-error.ts';
import { read, text } from '../json-input.ts';
import { listed } from '../views/lists.ts';
import { CLUSTER_NAME, clusterNameOf } from '../../topology/cluster-name.ts';
import { putGlobalParameter } from './parameters.ts';
import { type ApiAnswer, type ApiCall, type Route, adminRoute, route } from './route.ts';
import type { Json } from '../../model/clients.ts';
import { CHURN, CLIENT_STATS, LENGTHS } from '../views/stats.ts';
import { nodeUsage } from '../views/node.ts';
import { totalsSeenBy } from '../views/totals.ts';
import { NODE } from '../views/views.ts';
import { ABOUT_BROKER, AMQP_METHOD, MONITOR, VISIBLE, GET_MESSAGES } from './rights.ts';

/** Queue of the aliveness test. */
const TEST_QUEUE = 'aliveness-test';

/** Routes about the broker as a whole: overview, nodes and health checks. */
export function overviewRoutes(api: Api): readonly Route[] {
  return [
    route('GET', 'overview', VISIBLE, async (call) => ({ body: await overview(api, call) })),
    route('GET', 'cluster-name', ABOUT_BROKER, () => ({
      body: { name: clusterNameOf(api.context.broker.registry) },
    })),
    adminRoute('PUT', 'cluster-name', async ({ body }) => {
      await putGlobalParameter(api, CLUSTER_NAME, { value: read(body, { name: text }).name });
      return {};
    }),
    route('GET', 'nodes', MONITOR, async (call) => {
      return { body: listed([await node(api)], call.query) };
    }),
    route('GET', 'nodes/:', MONITOR, async (call) => {
      if (call.parameters[0] !== NODE) throw notFound();
      return { body: await node(api) };
    }),
    route('GET', 'extensions', ABOUT_BROKER, () => ({ body: [{ javascript: 'dispatcher.js' }] })),
    ...featureRoutes(api),
    route('GET', 'auth', ABOUT_BROKER, () => ({ body: { oauth_enabled: false } })),
    route('GET', 'auth/attempts/:', ABOUT_BROKER, () => ({ body: [] })),
    route('GET', 'aliveness-test/:', AMQP_METHOD, (call) => aliveness(api, call)),
    ...healthRoutes(api),
    route('GET', 'rebalance/queues', ABOUT_BROKER, () => ({ body: {} })),
    // A cluster balances its partitions by itself.
    adminRoute('POST', 'rebalance/queues', () => ({})),
  ];
}

/** Declares a queue, publishes a message to it and receives that message. */
async function aliveness(api: Api, call: ApiCall): Promise<ApiAnswer> {
  const vhost = api.vhost(call.parameters[0], call.identity);
  const client = api.client(vhost, call.identity);
  const grant = GET_MESSAGES.each.queue(client, TEST_QUEUE);
  await declareQueue(client, TEST_QUEUE, { durable: false });
  const queue = vhost.queues.get(TEST_QUEUE);
  if (queue === undefined) throw notFound();
  await client.publish('', TEST_QUEUE, {}, Buffer.from('test_message'));
  const taken = await grant.receive({
    channel: queue.channel,
    max: 1,
    waitMs: 1000,
    dispatchMode: { kind: 'auto' },
  });
  return taken.length > 0
    ? { body: { status: 'ok' } }
    : failed({ reason: 'the test message was published but not received' });
}

async function overview(api: Api, { identity, query }: ApiCall): Promise<Json> {
  const { context } = api;
  const { statistics } = api.viewsFor(query);
  const vhosts = api.vhosts(identity);
  const connections = (await api.clients()).filter((info) => api.seesConnection(info, identity));
  const seen = <T extends { readonly name: string }>(vhost: Vhost, all: Iterable<T>): readonly T[] =>
    [...all].filter(({ name }) => api.seesResource(vhost, identity, name));
  const queues = vhosts.flatMap((vhost) => seen(vhost, vhost.queues.values()));
  const totals = vhosts.flatMap(totalsSeenBy(api, identity));
  const { serverVersion } = context.config;
  return {
    management_version: serverVersion,
    rates_mode: 'basic',
    product_name: 'RabbitMQ',
    product_version: serverVersion,
    rabbitmq_version: serverVersion,
    polymq_version: context.version,
    cluster_name: clusterNameOf(api.context.broker.registry),
    erlang_version: '26.0',
    erlang_full_version: `Polymq ${context.version}`,
    release_series_support_status: 'supported',
    disable_stats: false,
    enable_queue_totals: false,
    is_op_policy_updating_enabled: true,
    default_queue_type: context.config.defaultQueueType,
    exchange_types: exchangeTypes(context.config),
    message_stats: statistics.show(totals, CLIENT_STATS, 'msg_rates'),
    churn_rates: statistics.show(totals, CHURN, 'msg_rates'),
    queue_totals: statistics.show(totals, LENGTHS, 'lengths'),
    object_totals: {
      channels: connections.reduce((total, { channelCount }) => total + channelCount, 0),
      connections: connections.length,
      consumers: queues.reduce((total, queue) => total + consumerCount(queue), 0),
      exchanges: vhosts.reduce((total, vhost) => total + seen(vhost, vhost.exchanges.values()).length + 1, 0),
      queues: queues.length,
    },
    statistics_db_event_queue: 0,
    ...(api.monitors(identity) ? place(api) : {}),
  };
}

function place(api: Api): Json {
  const listeners = api.listeners().map(({ name, host, port }) => ({
    node: NODE,
    protocol: protocolOf(name),
    ip_address: host,
    port,
    socket_opts: {},
  }));
  return { node: NODE, listeners, contexts: webContexts(api).map((one) => ({ node: NODE, ...one })) };
}

/** Where this API is served. RabbitMQ gives the port as text. */
function webContexts(api: Api): readonly Json[] {
  return api
    .listeners()
    .filter(({ name }) => name === 'amqp-management')
    .map(({ host, port }) => ({
      description: 'RabbitMQ Management',
      path: '/',
      ip: host,
      port: String(port),
    }));
}

function authMechanisms({ context: { config, tls } }: Api): readonly Json[] {
  return [
    { name: 'PLAIN', description: 'A user name and a password', enabled: true },
    { name: 'AMQPLAIN', description: 'A user name and a password in a field table', enabled: true },
    { name: 'ANONYMOUS', description: 'No credentials, over AMQP 1.0', enabled: config.amqp10Enable },
    {
      name: 'EXTERNAL',
      description: 'A client certificate',
      enabled: tls?.credentials.authority !== undefined,
    },
  ];
}

function exchangeTypes(config: Api['context']['config']): Json[] {
  return exchangeTypesOf(rulesOf(config)).map((name) => ({ name, description: '', enabled: true }));
}

async function node(api: Api): Promise<Json> {
  const { version, config } = api.context;
  return {
    name: NODE,
    type: 'disc',
    running: true,
    being_drained: false,
    rates_mode: 'basic',
    rabbitmq_version: config.serverVersion,
    run_queue: 0,
    os_pid: String(process.pid),
    mem_calculation_strategy: 'rss',
    ...(api.node && (await nodeUsage(api.context, api.node))),
    partitions: [],
    cluster_links: [],
    enabled_plugins: [
      'rabbitmq_management',
      'rabbitmq_delayed_message_exchange',
      'rabbitmq_consistent_hash_exchange',
    ],
    applications: [{ name: 'polymq', description: 'Polymq', version }],
    auth_mechanisms: authMechanisms(api),
    exchange_types: exchangeTypes(config),
    contexts: webContexts(api),
    config_files: [],
    log_files: [],
    db_dir: '',
  };
}
