import { portOrDefault, type ConnectorDescriptor } from '../kit/descriptor.ts';
import { DEFAULT_PORT, settings } from './config.ts';
import { ENTITY_KIND, keyOfChannel, PREFIX } from './entities/names.ts';
import { isJmsClient, PROTOCOL } from './presentation.ts';
import { wildcardExpression } from '../kit/access/right-patterns.ts';

/** The key of the emulator's connection string. It is accepted while no keys are configured, like any other. */
const EMULATOR_KEY = { name: 'RootManageSharedAccessKey', key: 'SAS_KEY_VALUE' };

/** HTTP, because frameworks with one connection string send management requests to AMQP's port. */
const FIRST_BYTES = ['GET', 'PUT', 'DELETE', 'POST', 'HEAD', 'OPTIONS', 'PATCH'].map(
  (method) => `${method} `,
);

/** Addresses that no other dialect has: URLs, subscriptions, and nodes such as `$DeadLetterQueue` and `$management`. */
const OWN_ADDRESS =
  /^(?:amqps?|sb):\/\/|^(?!\/(?:exchanges?|queues?|topic|amq)\/).*\/(?:subscriptions\/|\$)/i;

function connectionString(url: string | undefined, { name, key }: typeof EMULATOR_KEY): string | undefined {
  if (url === undefined) return undefined;
  const { protocol, host } = new URL(url);
  const emulator = protocol === 'http:' ? 'UseDevelopmentEmulator=true;' : '';
  return `Endpoint=sb://${host};SharedAccessKeyName=${name};SharedAccessKey=${key};${emulator}`;
}

/** Azure Service Bus: AMQP 1.0 and the ATOM management API. */
export const serviceBusDescriptor: ConnectorDescriptor<typeof settings> = {
  name: 'service-bus',
  protocols: [PROTOCOL],
  settings,
  switches: ['connectors.serviceBus.enable'],
  listeners: ({ connectors }) => [
    {
      name: 'service-bus',
      title: 'Service Bus',
      scheme: 'http',
      ...portOrDefault(connectors.serviceBus.port, DEFAULT_PORT),
      variable: 'CONNECTORS_SERVICE_BUS_PORT',
      alpn: [],
      tryAgain: 'close',
    },
  ],
  // The SDKs use these ports when a connection string names none: 5672 with the emulator's flag, and 5671 with TLS otherwise.
  sharedListeners: [
    {
      name: 'service-bus-amqp',
      title: "Service Bus on AMQP's port",
      on: 'amqp',
      defaultPort: 5672,
      firstBytes: FIRST_BYTES,
    },
    {
      name: 'service-bus-amqps',
      title: "Service Bus on AMQP's TLS port",
      on: 'amqps',
      defaultPort: 5671,
      firstBytes: FIRST_BYTES,
    },
  ],
  dialect: ({ connectors, authentication }) => ({
    name: 'service-bus',
    listeners: { amqp: 'service-bus-amqp', amqps: 'service-bus-amqps' },
    claims: ({ address }) => OWN_ADDRESS.test(address),
    tokens: {
      mechanism: 'MSSBCBS',
      hasKeys: connectors.serviceBus.keys.length + authentication.users.length > 0,
      isNode: (address) => /(?:^|\/)\$cbs$/i.test(address),
      isClient: isJmsClient,
    },
  }),
  clientSetup: ({ connectors }, urlOf) => {
    const url = urlOf('service-bus');
    const [key] = connectors.serviceBus.keys;
    const variables = { SERVICEBUS_CONNECTION_STRING: connectionString(url, key ?? EMULATOR_KEY) };
    return {
      endpoints: { 'Service Bus': url },
      ...(key === undefined ? { variables } : { secrets: variables }),
    };
  },
  foreignVariables: {
    prefix: 'EMULATOR_HTTP_PORT',
    load: async () => (await import('./emulator-variables.ts')).readEmulatorVariables,
  },
  readyLine: () => 'Emulator Service is Successfully Up!',
  login: {
    listed: ({ connectors }) =>
      connectors.serviceBus.keys.map(({ name, key, rights }) => ({
        name,
        password: key,
        rights,
        reach: rights?.includes('Manage') === false ? 'limited' : undefined,
      })),
    listKeys: ['connectors.serviceBus.keys'],
    clientSettings: ({ name, signingKey }, urlOf) => ({
      'Service Bus': connectionString(urlOf('service-bus'), { name, key: signingKey }),
    }),
  },
  rights: {
    // As in Azure, paths ignore case, and the right to receive covers an entity's dead letters.
    expressionOf(pattern, access) {
      if (!pattern.startsWith(PREFIX)) return undefined;
      const deadLetters = access === 'read' ? '(?:(?:/\\$transfer)?/\\$deadletterqueue)?' : '';
      return wildcardExpression(pattern.toLowerCase()) + deadLetters;
    },
    correct: (pattern) => pattern.replace(/^(?:servicebus\.)?sb:\/\/[^/]+\/|^servicebus\.\//, PREFIX),
  },
  cloudVariables: {
    // Applications name their connection string as they like.
    isRemoved: (name, value) =>
      /^AZURE_(CLIENT_(SECRET|CERTIFICATE_PATH)|FEDERATED_TOKEN_FILE|PASSWORD)$/.test(name) ||
      /\w\.servicebus\.(windows\.net|usgovcloudapi\.net|chinacloudapi\.cn)/i.test(value),
  },
  clientExample: {
    tool: "Azure's SDK for JavaScript",
    listener: 'service-bus',
    commands: [
      "export SERVICEBUS_CONNECTION_STRING='Endpoint=sb://{host}:{port};SharedAccessKeyName=RootManageSharedAccessKey;SharedAccessKey=SAS_KEY_VALUE;UseDevelopmentEmulator=true;'",
      `node -e "const sb = require('@azure/service-bus'), c = process.env.SERVICEBUS_CONNECTION_STRING, client = new sb.ServiceBusClient(c); new sb.ServiceBusAdministrationClient(c).createQueue('orders').then(() => client.createSender('orders').sendMessages({ body: 'Hello' })).finally(() => client.close())"`,
    ],
  },
  channels: [
    {
      prefix: PREFIX,
      kind: 'servicebus-queue',
      type: 'Service Bus queue',
      messagingSystem: 'servicebus',
      ownedWith: { registryKind: ENTITY_KIND, keyOf: keyOfChannel },
      quotaNamesOf: (channel) => [channel, keyOfChannel(channel), channel.replace(/\/subscriptions\/.*/, '')],
    },
  ],
  declared: {
    keys: [
      'connectors.serviceBus.queues',
      'connectors.serviceBus.topics',
      'connectors.serviceBus.subscriptions',
    ],
  },
  runsOn: 'every-node',
  code: {
    hasDeclarations: ({ connectors: { serviceBus } }) =>
      serviceBus.queues.length + serviceBus.topics.length + serviceBus.subscriptions.length > 0,
    connections: ({ connectors }) => ({
      max: connectors.serviceBus.maxConnections,
      variable: 'CONNECTORS_SERVICE_BUS_MAX_CONNECTIONS',
    }),
    load: async ({ connectors }) => (await import('./protocol.ts')).loadProtocol(connectors.serviceBus),
  },
  loadServices: () => [import('./entities/services.ts')],
  loadStored: async () => (await import('./stored.ts')).loadStored(),
  importer: {
    formats: ["the Service Bus emulator's Config.json", 'an ARM template'],
    keyFields: { 'connectors.serviceBus.subscriptions': ['topic', 'name'] },
    filesIn: async (folder) => (await import('./import/index.ts')).templatesIn(folder),
    load: async () => (await import('./import/index.ts')).importServiceBusFile,
    loadTerraform: async () => (await import('./import/terraform.ts')).terraform,
  },
};
