import { mqttShared } from '../../support/uniform-clients/mqtt.ts';
import { using } from './client.ts';
import type { Driver } from './driver.ts';
import { answerTo } from './raw.ts';

export const mqttDriver: Driver = {
  ...using(mqttShared),
  name: 'MQTT',
  connector: 'mqtt',
  kind: 'mqtt-shared-subscription',
  type: 'MQTT shared subscription',
  entryOf: (name) => `mqtt.${name}`,
  removesOwnOnly: { exception: 'A clean start ends a session, and each user has its own client ids.' },
  hasOpenTopics: { exception: 'Every topic exists, and whoever may read one may subscribe to it.' },
  declare: (name) => ({ connectors: { mqtt: { sharedSubscriptions: [{ name, filter: name }] } } }),
  errors: {
    unauthenticated: /Bad User Name or Password/,
    forbidden: /Not authorized/,
    unavailable: /Implementation specific error/,
    tooLarge: /Disconnected with 149: .*\b8192\b/,
  },
  tooLarge: { bytes: 8193, settings: { CONNECTORS_MQTT_CAPABILITIES_MAX_PACKET_SIZE_BYTES: '8192' } },
  largeRequest: {
    // A CONNECT of 1,000,000 bytes.
    begin: (port) => answerTo(port, Buffer.from('10c0843d00044d51545405', 'hex')),
    refusal: /exceeds the limit of 65536/,
  },
  nesting: { exception: 'User properties are pairs of strings.' },
  connectionsVariable: 'CONNECTORS_MQTT_MAX_CONNECTIONS',
  addressVariable: 'MQTT_URL',
  leaseMs: {
    exception: 'The standard allows a message to be sent again only after its connection has ended.',
  },
};
