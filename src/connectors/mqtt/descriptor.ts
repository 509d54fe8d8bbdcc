import { portOrDefault, type ConnectorDescriptor } from '../kit/descriptor.ts';
import type { ProtocolDescription } from '../kit/presentation.ts';
import { DEFAULT_PORTS, settings } from './config.ts';
import { feeds, INBOX_CHANNEL, PREFIX, QUEUE_KIND, STATE_CHANNEL } from './topics/names.ts';
import { rights } from './topics/rights.ts';

const SEND_PROPERTIES = [
  { name: 'qos', label: 'QoS', help: '0, 1 or 2. The default is 1.' },
  { name: 'retain', label: 'Retain', help: 'true keeps the message for later subscribers.' },
  { name: 'contentType', label: 'Content type', advanced: true },
  { name: 'responseTopic', label: 'Response topic', advanced: true },
  { name: 'correlationData', label: 'Correlation data', help: 'In Base64.', advanced: true },
  { name: 'messageExpiryInterval', label: 'Message expiry interval', help: 'In seconds.', advanced: true },
];

const PROTOCOL: ProtocolDescription = {
  name: 'mqtt',
  title: 'MQTT',
  color: '#7c9a1e',
  kinds: [
    {
      kind: 'mqtt-topic',
      list: 'topics',
      sendOptions: [],
      sendProperties: SEND_PROPERTIES,
      attributesLabel: 'User properties',
      subscribe: null,
      tree: { separator: '/' },
      nameField: {
        label: 'Topic',
        help: 'Such as sensors/kitchen/temperature, without + or #. It need not exist.',
      },
    },
    {
      kind: 'mqtt-retained',
      list: 'topics',
      tab: 'MQTT retained',
      sendOptions: [],
      subscribe: null,
      tree: { separator: '/', valueField: 'payload' },
    },
    { kind: 'mqtt-session', list: 'queues', tab: 'MQTT sessions', sendOptions: [] },
    {
      kind: 'mqtt-shared-subscription',
      list: 'queues',
      tab: 'MQTT shared',
      shortTitle: 'Shared subscription',
      sendOptions: [],
    },
  ],
};

/** MQTT 3.1, 3.1.1 and 5. See docs/adr/0056-mqtt.md. */
export const mqttDescriptor: ConnectorDescriptor<typeof settings> = {
  name: 'mqtt',
  protocols: [PROTOCOL],
  settings,
  switches: ['connectors.mqtt.enable'],
  check({ connectors }) {
    // The settings of the other connectors are there, but their types cannot be imported.
    const { amqp } = connectors as { readonly amqp?: { readonly enable: boolean } };
    return connectors.mqtt.exchange === '' || amqp?.enable === true
      ? []
      : [
          'CONNECTORS_MQTT_EXCHANGE names an exchange, but AMQP is off. Set CONNECTORS_AMQP_ENABLE=true, or leave the exchange empty',
        ];
  },
  bridge({ connectors: { mqtt } }) {
    if (mqtt.exchange === '') return undefined;
    return {
      vhost: mqtt.vhost,
      exchange: mqtt.exchange,
      inbox: INBOX_CHANNEL,
      loadStoredSubscribers: async (registry) =>
        (await import('./bridge/stored-subscribers.ts')).storedSubscribers(mqtt, registry),
    };
  },
  listeners: ({ connectors: { mqtt } }) => [
    {
      name: 'mqtt',
      title: 'MQTT',
      scheme: 'mqtt',
      ...portOrDefault(mqtt.port, DEFAULT_PORTS.plain),
      variable: 'CONNECTORS_MQTT_PORT',
      tls: 'never',
      alpn: [],
      tryAgain: 'close',
    },
    {
      name: 'mqtts',
      title: 'MQTT over TLS',
      scheme: 'mqtts',
      ...portOrDefault(mqtt.tlsPort, DEFAULT_PORTS.tls),
      variable: 'CONNECTORS_MQTT_TLS_PORT',
      tls: 'only',
      alpn: [],
      tryAgain: 'close',
    },
    {
      name: 'mqtt-ws',
      title: 'MQTT over WebSocket',
      scheme: 'ws',
      ...portOrDefault(mqtt.wsPort, DEFAULT_PORTS.webSocket),
      variable: 'CONNECTORS_MQTT_WS_PORT',
      isEnabled: mqtt.wsEnable,
      alpn: ['http/1.1'],
      tryAgain: 'http',
    },
  ],
  clientSetup: (_, urlOf) => {
    const [plain, tls, webSocket] = [urlOf('mqtt', 'mqtt'), urlOf('mqtts', 'mqtts'), urlOf('mqtt-ws', 'ws')];
    return {
      endpoints: { MQTT: plain, 'MQTT over TLS': tls, 'MQTT WebSocket': webSocket },
      variables: { MQTT_URL: plain ?? tls },
    };
  },
  login: {
    listed: ({ connectors }) => connectors.mqtt.users,
    listKeys: ['connectors.mqtt.users'],
    clientSettings: ({ name, password }, urlOf) => ({
      MQTT: (urlOf('mqtts') ?? urlOf('mqtt'))?.replace('//', `//${encodeURIComponent(name)}:${password}@`),
    }),
  },
  rights,
  clientExample: {
    tool: "Mosquitto's clients",
    listener: 'mqtt',
    commands: ['mosquitto_pub -h {host} -p {port} -t sensors/kitchen -r -m Hello'],
  },
  channels: [
    {
      prefix: PREFIX,
      kind: 'mqtt-topic',
      type: 'MQTT topic',
      messagingSystem: 'mqtt',
      holdsState: ({ channel }) => channel === STATE_CHANNEL,
      quotaNamesOf: (channel) => (channel === STATE_CHANNEL ? [] : [channel]),
      feeds,
      ownedWith: { registryKind: QUEUE_KIND, keyOf: (name) => name },
    },
  ],
  declared: {
    keys: ['connectors.mqtt.sharedSubscriptions', 'connectors.mqtt.sessions', 'connectors.mqtt.retained'],
  },
  runsOn: 'controller',
  code: {
    hasDeclarations: ({ connectors: { mqtt } }) =>
      mqtt.exchange !== '' ||
      mqtt.sessions.length + mqtt.sharedSubscriptions.length + mqtt.retained.length > 0,
    connections: ({ connectors }) => ({
      max: connectors.mqtt.maxConnections,
      variable: 'CONNECTORS_MQTT_MAX_CONNECTIONS',
    }),
    load: async ({ connectors }) => (await import('./protocol.ts')).loadProtocol(connectors.mqtt),
  },
  importer: { keyFields: { 'connectors.mqtt.sharedSubscriptions': ['name', 'filter'] } },
  loadStored: async () => (await import('./stored.ts')).stored,
};
