import * as v from 'valibot';
import { GRPC_CONNECTIONS, type ConnectorDescriptor } from '../kit/descriptor.ts';
import type { ProtocolDescription } from '../kit/presentation.ts';
import { inDev, mistakenAt, switchSetting } from '../../input/schemas/settings.ts';
import { gcpConfigSchema } from './config.ts';
import { namespaceSettings } from '../kit/access/namespaces.ts';

const switches = v.object({
  enable: inDev(
    switchSetting('Serve the Google Cloud Pub/Sub API. Its other settings are under `connectors.pubSub`.'),
    true,
  ),
  enableReflection: switchSetting('Serve gRPC reflection on the Pub/Sub port, for tools such as grpcurl.'),
});

const settings = v.object({
  namespaces: namespaceSettings,
  connectors: v.object({
    gcp: mistakenAt(switches, 'connectors.pubSub'),
    pubSub: mistakenAt(gcpConfigSchema, 'connectors.gcp'),
  }),
});

const PUB_SUB: ProtocolDescription = {
  name: 'pubsub',
  title: 'Pub/Sub',
  color: '#3b86f2',
  deadLetterSetting: 'deadLetterPolicy',
  kinds: [
    {
      kind: 'pubsub-topic',
      list: 'topics',
      sendOptions: [{ field: 'groupId', label: 'Ordering key' }],
      subscribe: {
        kind: 'pubsub-subscription',
        button: 'Subscribe',
        countLabel: 'Subscriptions',
        fields: { topic: 'addresses.name' },
      },
    },
    {
      kind: 'pubsub-subscription',
      list: 'queues',
      shortTitle: 'Subscription',
      sendOptions: [],
    },
  ],
};

/** Google Cloud Pub/Sub, with gRPC and REST on one port. */
export const gcpDescriptor: ConnectorDescriptor<typeof settings> = {
  name: 'gcp',
  protocols: [PUB_SUB],
  settings,
  switches: ['connectors.gcp.enable'],
  listeners: ({ connectors: { pubSub } }) => [
    {
      name: 'gcp',
      title: 'Pub/Sub',
      scheme: '',
      port: pubSub.port,
      variable: 'CONNECTORS_PUB_SUB_PORT',
      alpn: ['h2', 'http/1.1'],
      tryAgain: 'grpc',
    },
  ],
  check: ({ store, connectors: { pubSub } }) =>
    store.engine === 'nats' && (pubSub.emulatorControls || pubSub.extraPorts !== '')
      ? [
          'CONNECTORS_PUB_SUB_EMULATOR_CONTROLS, CONNECTORS_PUB_SUB_EXTRA_PORTS: not available in a cluster. Turn them off',
        ]
      : [],
  clientSetup: (_, urlOf) => ({
    endpoints: { 'Pub/Sub': urlOf('gcp', '') },
    variables: { PUBSUB_EMULATOR_HOST: urlOf('gcp', '') },
  }),
  rights: {
    correct: (pattern) =>
      pattern.replace(
        /^(?:gcp\.(?:\w+\.)?|pubsub\.)?projects\/[^/]+\/(?:topic|(sub)scription|(snapshot|schema))s\//,
        (_, sub?: string, other?: string) => `${['gcp', sub ?? other ?? []].flat().join('.')}.`,
      ),
  },
  clientExample: {
    tool: "Pub/Sub's REST API",
    listener: 'gcp',
    commands: [
      'curl -X PUT {url}/v1/projects/demo/topics/orders',
      `curl {url}/v1/projects/demo/topics/orders:publish -H 'content-type: application/json' -d '{"messages":[{"data":"SGVsbG8="}]}'`,
    ],
  },
  cloudVariables: {
    isRemoved: (name) =>
      /^(GOOGLE_((APPLICATION_)?CREDENTIALS|OAUTH_ACCESS_TOKEN)$|CLOUDSDK_AUTH_)/.test(name),
    // gcloud ignores PUBSUB_EMULATOR_HOST.
    added: (own) => ({
      CLOUDSDK_API_ENDPOINT_OVERRIDES_PUBSUB: `http://${own['PUBSUB_EMULATOR_HOST'] ?? ''}/`,
    }),
  },
  testVariables: { METADATA_SERVER_DETECTION: 'none' },
  channels: [
    {
      prefix: 'gcp.sub.',
      kind: 'pubsub-subscription',
      type: 'Pub/Sub subscription',
      messagingSystem: 'gcp_pubsub',
      ownedWith: 'always',
    },
    {
      prefix: 'gcp.',
      kind: 'pubsub-topic',
      type: 'Pub/Sub topic',
      messagingSystem: 'gcp_pubsub',
      topics: { registryKind: 'gcp.topic', keyOf: (name) => name },
      ownedWith: 'always',
    },
  ],
  declared: {
    keys: [
      'connectors.pubSub.schemas',
      'connectors.pubSub.topics',
      'connectors.pubSub.subscriptions',
      'connectors.pubSub.projects',
    ],
  },
  runsOn: 'every-node',
  code: {
    unrecordedKinds: 'gcp.',
    hasDeclarations: ({ connectors: { pubSub } }) =>
      [pubSub.schemas, pubSub.topics, pubSub.subscriptions, pubSub.projects].some((list) => list.length > 0),
    connections: ({ connectors }) => ({
      ...GRPC_CONNECTIONS,
      extraPorts: connectors.pubSub.extraPorts.match(/\d+/g)?.map(Number),
    }),
    load: async ({ connectors: { gcp, pubSub }, namespaces }) =>
      (await import('./protocol.ts')).loadProtocol(pubSub, gcp.enableReflection, namespaces.enable),
  },
  // Tools that wait for Google's emulator look for these words.
  announce: ({ connectors }, { host, port }, log) =>
    log.info(`Server started, listening on ${port}`, {
      endpoint: connectors.pubSub.advertisedEndpoint || `${host}:${port}`,
    }),
  loadStored: async () => (await import('./stored.ts')).stored,
  async keepFanOut(broker, { isPartitioned }) {
    // Only in a partitioned cluster can a topic be created meanwhile, through another node.
    if (!isPartitioned && !broker.registry.hasKinds('gcp.')) return;
    const { Catalog } = await import('./registry/catalog.ts');
    new Catalog(broker).open();
  },
  importer: { loadTerraform: async () => (await import('./import/terraform.ts')).terraform },
};
