import * as v from 'valibot';
import {
  GRPC_CONNECTIONS,
  HTTP_CONNECTIONS,
  portOrDefault,
  type ConnectorDescriptor,
} from '../kit/descriptor.ts';
import { DELAY, type SendProperty } from '../kit/presentation.ts';
import { alsoAt } from '../../input/schemas/settings.ts';
import { cloudEventsConfigSchema } from './cloud-events/config.ts';
import { AMQP10_LISTENER, AMQP10_PORT, amqp10ConfigSchema, DIALECT } from './amqp10/config.ts';
import { declaredChannelsSchema, nativeConfigSchema } from './config.ts';
import { restConfigSchema } from './rest/config.ts';

const METADATA: SendProperty = { name: 'metadata', label: 'Metadata' };
/** A native queue has no dead-letter setting. Each message names its own dead-letter queue. */
const QUEUE_PROPERTIES: readonly SendProperty[] = [
  METADATA,
  { name: 'expirationMs', label: 'Expiration in milliseconds' },
  { name: 'maxReceiveCount', label: 'Maximum receive count' },
  {
    name: 'maxReceiveQueue',
    label: 'Dead-letter queue',
    help: 'Gets the message after its last delivery.',
    references: 'native-queue',
  },
];

const settings = v.object({
  // KubeMQ's servers accept these two groups in either place.
  grpc: alsoAt(nativeConfigSchema, 'connectors.grpc'),
  rest: alsoAt(restConfigSchema, 'connectors.rest'),
  connectors: v.object({
    native: declaredChannelsSchema,
    amqp10: amqp10ConfigSchema,
    ce: cloudEventsConfigSchema,
  }),
});

/** The native API, which is KubeMQ's: gRPC, and REST with WebSockets. */
export const nativeDescriptor: ConnectorDescriptor<typeof settings> = {
  name: 'native',
  protocols: [
    {
      name: 'native',
      title: 'Native',
      color: '#9466f0',
      kinds: [
        {
          kind: 'native-queue',
          list: 'queues',
          title: 'Native queue',
          sendOptions: [DELAY],
          sendProperties: QUEUE_PROPERTIES,
        },
        {
          kind: 'native-log',
          list: 'topics',
          title: 'Native log',
          sendOptions: [],
          sendProperties: [METADATA],
          subscribe: null,
        },
      ],
    },
  ],
  settings,
  switches: ['grpc.enable', 'rest.enable'],
  partSwitches: ['connectors.ce.enable', 'connectors.amqp10.enable'],
  listeners: ({ grpc, rest, connectors: { amqp10 } }) => [
    {
      name: 'native-grpc',
      title: 'Native gRPC',
      scheme: '',
      port: grpc.port,
      variable: 'GRPC_PORT',
      isEnabled: grpc.enable,
      alpn: ['h2'],
      tryAgain: 'grpc',
    },
    {
      name: 'native-rest',
      title: 'Native REST',
      scheme: 'http',
      port: rest.port,
      variable: 'REST_PORT',
      isEnabled: rest.enable,
      alpn: ['http/1.1'],
      tryAgain: 'http',
    },
    {
      name: AMQP10_LISTENER,
      title: 'Native AMQP 1.0',
      scheme: 'amqp',
      ...portOrDefault(amqp10.port, AMQP10_PORT),
      variable: 'CONNECTORS_AMQP10_PORT',
      isEnabled: amqp10.enable,
      servedBy: 'amqp',
      alpn: [],
      tryAgain: 'close',
    },
  ],
  dialect: ({ connectors }) => (connectors.amqp10.enable ? DIALECT : undefined),
  defaultDialect: ({ connectors }) => connectors.amqp10.defaultDialect,
  clientSetup: (_, urlOf) => ({
    endpoints: {
      'KubeMQ gRPC': urlOf('native-grpc', ''),
      'KubeMQ REST': urlOf('native-rest'),
      'KubeMQ AMQP 1.0': urlOf(AMQP10_LISTENER, 'amqp'),
    },
  }),
  // An AMQP exchange may have `>` in its name.
  rights: { correct: (pattern) => pattern.replace(/^(?!amqp\.|mqtt\.)(.*\.)?>$/, '$1*') },
  clientExample: {
    tool: 'the native REST API',
    listener: 'native-rest',
    commands: [
      `curl {url}/queue/send -H 'content-type: application/json' -d '{"Channel":"orders","ClientID":"me","Body":"SGVsbG8="}'`,
    ],
  },
  // Its clients name channels directly.
  channels: [],
  declared: { keys: ['connectors.native.queues', 'connectors.native.logs'] },
  runsOn: 'every-node',
  code: {
    unrecordedKinds: 'native.',
    hasDeclarations: ({ connectors: { native } }) => native.queues.length + native.logs.length > 0,
    connections({ connectors }, listener) {
      if (listener === AMQP10_LISTENER)
        return { max: connectors.amqp10.maxConnections, variable: 'CONNECTORS_AMQP10_MAX_CONNECTIONS' };
      return listener === 'native-grpc' ? GRPC_CONNECTIONS : HTTP_CONNECTIONS;
    },
    load: async ({ grpc, rest, connectors }) =>
      (await import('./protocol.ts')).loadProtocol(
        grpc,
        { ...rest, cloudEvents: connectors.ce },
        { ...connectors.native, amqp10: connectors.amqp10 },
      ),
  },
  loadServices: () => [import('./amqp10/services.ts')],
  loadStored: async () => (await import('./stored.ts')).stored,
};
