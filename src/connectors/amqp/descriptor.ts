import * as v from 'valibot';
import { HTTP_CONNECTIONS, type ConnectorDescriptor } from '../kit/descriptor.ts';
import type { ProtocolDescription } from '../kit/presentation.ts';
import { replacing } from '../../input/schemas/settings.ts';
import { describeDialect } from './amqp10/descriptor.ts';
import { DELAYS_SUFFIX, amqpConfigSchema, listedUsers } from './config.ts';
import { HEADER_TYPES } from './mapping/header-types.ts';
import { stompConfigSchema, stompListeners } from './stomp/config.ts';
import { encodePattern } from '../kit/access/right-patterns.ts';
import { MIGRATION } from './migration/descriptor.ts';
import { COPY_QUEUE_FEEDS } from './shovels/descriptor.ts';
import { percentDecode } from '../../base/percent.ts';

const settings = v.object({
  connectors: v.object({ amqp: replacing(amqpConfigSchema, 'rabbitmq'), stomp: stompConfigSchema }),
});

const AMQP = { alpn: [], tryAgain: 'close' } as const;
const HTTP = { alpn: ['http/1.1'], tryAgain: 'http' } as const;

const MESSAGE_FIELDS = {
  attributesLabel: 'Headers',
  attributeTypes: {
    names: [...HEADER_TYPES.keys()],
    help: 'Write a binary value in base64, a table or an array as JSON, and a timestamp in seconds.',
  },
  sendProperties: [
    { name: 'content-type', label: 'Content type' },
    { name: 'content-encoding', label: 'Content encoding' },
    { name: 'correlation-id', label: 'Correlation id' },
    { name: 'reply-to', label: 'Reply to' },
    ...[
      { name: 'message-id', label: 'Message id', help: 'A new message gets a random one.' },
      {
        name: 'delivery-mode',
        label: 'Delivery mode',
        help: '1 is transient. A new message gets 2, persistent.',
      },
      { name: 'priority', label: 'Priority' },
      { name: 'expiration', label: 'Expiration in milliseconds' },
      { name: 'timestamp', label: 'Timestamp in seconds' },
      { name: 'type', label: 'Message type' },
      { name: 'app-id', label: 'App id' },
    ].map((one) => ({ ...one, advanced: true })),
  ],
} as const;

const PROTOCOL: ProtocolDescription = {
  name: 'amqp',
  title: 'AMQP',
  color: '#13ab8e',
  deadLetterSetting: 'x-dead-letter-exchange',
  kinds: [
    { kind: 'amqp-queue', list: 'queues', sendOptions: [], ...MESSAGE_FIELDS },
    {
      kind: 'amqp-exchange',
      list: 'topics',
      sendOptions: [{ field: 'routingKey', label: 'Routing key' }],
      ...MESSAGE_FIELDS,
      subscribe: {
        kind: 'amqp-binding',
        button: 'Bind',
        countLabel: 'Bindings',
        fields: { source: 'name', vhost: 'definition.vhost' },
      },
    },
    {
      kind: 'amqp-binding',
      list: 'routing',
      tab: 'Bindings',
      from: ['source'],
      to: ['destination'],
      filter: ['routingKey'],
    },
    {
      kind: 'amqp-shovel',
      list: 'routing',
      tab: 'Shovels',
      from: ['value.src-queue', 'value.src-exchange'],
      to: ['value.dest-queue', 'value.dest-exchange', 'value.dest-uri'],
      filter: ['value.src-exchange-key'],
    },
  ],
};

/** AMQP 0-9-1 in RabbitMQ's dialect, and RabbitMQ's management API. */
export const amqpDescriptor: ConnectorDescriptor<typeof settings> = {
  name: 'amqp',
  protocols: [PROTOCOL],
  settings,
  switches: ['connectors.amqp.enable'],
  partSwitches: ['connectors.stomp.enable'],
  listeners: ({ connectors: { amqp, stomp } }) => [
    {
      ...AMQP,
      name: 'amqp',
      title: 'AMQP',
      scheme: 'amqp',
      port: amqp.port,
      variable: 'CONNECTORS_AMQP_PORT',
      tls: 'never',
    },
    {
      ...AMQP,
      name: 'amqps',
      title: 'AMQP over TLS',
      scheme: 'amqps',
      port: amqp.tlsPort,
      variable: 'CONNECTORS_AMQP_TLS_PORT',
      tls: 'only',
    },
    {
      ...HTTP,
      name: 'amqp-websocket',
      title: 'AMQP over WebSocket',
      scheme: 'ws',
      port: amqp.webSocketPort,
      variable: 'CONNECTORS_AMQP_WEB_SOCKET_PORT',
      isEnabled: amqp.webSocketEnable,
    },
    {
      ...HTTP,
      name: 'amqp-management',
      title: 'RabbitMQ API',
      scheme: 'http',
      port: amqp.managementPort,
      variable: 'CONNECTORS_AMQP_MANAGEMENT_PORT',
      isEnabled: amqp.managementEnable,
    },
    ...stompListeners(stomp),
  ],
  dialect: ({ connectors }, version) =>
    connectors.amqp.amqp10Enable ? describeDialect(version, connectors.amqp.serverVersion) : undefined,
  clientSetup({ connectors: { amqp } }, urlOf) {
    const [user] = listedUsers(amqp);
    const login =
      user === undefined ? '' : `${encodeURIComponent(user.name)}:${encodeURIComponent(user.password)}@`;
    const path = amqp.initialVhost === '' ? '' : `/${encodeURIComponent(amqp.initialVhost)}`;
    const address = urlOf('amqp', 'amqp') ?? urlOf('amqps', 'amqps');
    const url = { AMQP_URL: address?.replace('://', `://${login}`).concat(path) };
    const stomp = { plain: urlOf('stomp', 'stomp'), tls: urlOf('stomp-tls', 'stomp+ssl') };
    const webSocket = urlOf('stomp-websocket')?.replace(/^http/, 'ws').concat('/ws');
    const stompUrls = { STOMP_URL: stomp.plain ?? stomp.tls, STOMP_WS_URL: webSocket };
    return {
      endpoints: {
        AMQP: urlOf('amqp', 'amqp'),
        'AMQP over TLS': urlOf('amqps', 'amqps'),
        'RabbitMQ management API': urlOf('amqp-management'),
        STOMP: stomp.plain,
        'STOMP over TLS': stomp.tls,
        'STOMP over WebSocket': webSocket,
      },
      variables: { ...(user === undefined && url), ...stompUrls },
      secrets: url,
    };
  },
  recommended: { 'connectors.amqp.strictNames': false },
  recommendedInCluster: { 'connectors.amqp.spreadVhosts': '*' },
  login: {
    listed: ({ connectors }) => listedUsers(connectors.amqp),
    listKeys: ['users', 'initialUser', 'initialPassword'].map((name) => `connectors.amqp.${name}`),
    storedKind: 'amqp.user',
    clientSettings({ name, password, patterns }, urlOf, { connectors }) {
      const vhost = vhostFor(patterns, connectors.amqp.defaultVhost);
      const path = vhost === undefined ? '' : `/${encodeURIComponent(vhost)}`;
      const header = vhost === undefined ? '' : ` host=${vhost}`;
      return {
        AMQP: (urlOf('amqps') ?? urlOf('amqp'))
          ?.replace('//', `//${encodeURIComponent(name)}:${password}@`)
          .concat(path),
        STOMP: (urlOf('stomp-tls') ?? urlOf('stomp'))?.concat(` login=${name} passcode=${password}${header}`),
      };
    },
  },
  rights: {
    correct(pattern, { connectors: { amqp } }) {
      // The virtual host is written as `/`, or is missing, as in an address of STOMP or AMQP 1.0.
      const named = pattern.replace(
        /^amqp\.(?:\/|%2[Ff])\.|^(?:amqp\.|stomp\.)?\/(?:amq\/)?(?:queue|exchange)s?\/|^amqp\.(?=[^.*]+$)/,
        `amqp.${amqp.defaultVhost}.`,
      );
      return amqp.strictNames || !named.startsWith('amqp.')
        ? named
        : encodePattern(named).replaceAll(':', '%3A');
    },
  },
  clientExample: {
    tool: 'amqp-tools',
    listener: 'amqp',
    commands: [
      'amqp-declare-queue --url {url} --durable --queue orders',
      "amqp-publish --url {url} --routing-key orders --body 'Hello'",
    ],
  },
  readyLine: () => 'Server startup complete',
  channels: [
    {
      prefix: 'amqp.',
      reservedSuffix: DELAYS_SUFFIX,
      // A stream's delayed messages wait in a queue of their own.
      quotaNamesOf: (channel) => [channel, channel.replace(/:delayed$/, '')],
      feeds: COPY_QUEUE_FEEDS,
      kind: 'amqp-queue',
      type: 'AMQP queue',
      messagingSystem: 'rabbitmq',
      ownedWith: 'always',
    },
  ],
  // A connection can affect every queue of its virtual host, so other nodes serve it only once they know them all. See ADR-0086.
  declared: {
    keys: [
      'connectors.amqp.inlineDefinitions',
      'connectors.amqp.exchanges',
      'connectors.amqp.queues',
      'connectors.amqp.bindings',
    ],
    fileKeys: ['connectors.amqp.definitionsFile'],
    pathsOf: ({ connectors: { amqp } }) => (amqp.definitionsFile === '' ? [] : [amqp.definitionsFile]),
    readFiles: async ({ connectors: { amqp } }, log) =>
      amqp.definitionsFile === ''
        ? []
        : (await import('./declared/definitions-files.ts')).readDefinitionsFiles(amqp.definitionsFile, log),
  },
  runsOn: 'shared',
  code: {
    unrecordedKinds: 'amqp.',
    hasDeclarations: ({ connectors: { amqp } }) =>
      [
        amqp.exchanges,
        amqp.queues,
        amqp.bindings,
        amqp.users,
        amqp.inlineDefinitions,
        amqp.definitionsFile,
        amqp.initialVhost,
      ].some((given) => given.length > 0),
    connections({ connectors: { amqp, stomp } }, listener) {
      if (listener === 'amqp-management') return { ...HTTP_CONNECTIONS, listing: 'none' };
      if (listener.startsWith('stomp'))
        return {
          max: stomp.maxConnections,
          variable: 'CONNECTORS_STOMP_MAX_CONNECTIONS',
          keepAlive: true,
          listing: 'own',
        };
      const max = amqp.maxConnections || (listener === 'amqp-websocket' ? HTTP_CONNECTIONS.max : 0);
      return { max, variable: 'CONNECTORS_AMQP_MAX_CONNECTIONS', listing: 'own' };
    },
    load: async ({ connectors }) =>
      (await import('./protocol.ts')).loadProtocol(connectors.amqp, connectors.stomp),
  },
  async loadInboxReader(plan) {
    const { readMessage } = await import('./bridge/messages.ts');
    return (stored) => readMessage(stored, plan?.exchange);
  },
  loadServices: () => [import('./cluster/calls.ts')],
  loadStored: async () => (await import('./declared/stored.ts')).stored,
  foreignVariables: {
    prefix: 'RABBITMQ_',
    load: async () => (await import('./images/variables.ts')).readRabbitMqVariables,
  },
  importer: {
    formats: ['RabbitMQ definitions'],
    migration: MIGRATION,
    readUsers: async (broker) => (await import('./access/imported-user-list.ts')).importedUserList(broker),
    load: async () => (await import('./declared/importer.ts')).importDefinitionsFile,
    loadTerraform: async () => (await import('./declared/terraform.ts')).terraform,
  },
};

/** The first virtual host that a user's rights name. Undefined if they name none, or cover something in `/`. */
function vhostFor(patterns: readonly string[], defaultSegment: string): string | undefined {
  const root = `amqp.${defaultSegment}.`;
  const reachesRoot = (pattern: string): boolean =>
    pattern.startsWith(root) || (pattern.endsWith('*') && root.startsWith(pattern.slice(0, -1)));
  if (patterns.some(reachesRoot)) return undefined;
  const [segment] = patterns.flatMap((pattern) => /^amqp\.([^.*]+)\./.exec(pattern)?.[1] ?? []);
  return segment === undefined ? undefined : (percentDecode(segment) ?? segment);
}
