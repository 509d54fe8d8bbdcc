import { mosquittoServer } from '../../support/harness/foreign.ts';
import type { Suite } from '../suite.ts';
import { DIFFERENCES } from './differences.ts';
import { generate } from './generate.ts';
import { IN_FLIGHT_MAX, startMosquitto } from './mosquitto.ts';
import { MqttSession } from './session.ts';
import { simpler, type Step } from './steps.ts';
import { vary } from './variations.ts';

export const suite: Suite<Step> = {
  referenceName: 'Mosquitto',
  missing: mosquittoServer() === undefined ? 'Mosquitto is missing. Run `npm run test:setup`.' : undefined,
  page: 'docs/reference/mqtt.md',
  environment: {
    CONNECTORS_MQTT_ENABLE: 'true',
    CONNECTORS_MQTT_CAPABILITIES_MAX_INFLIGHT: String(IN_FLIGHT_MAX),
  },
  differences: DIFFERENCES,
  clusterDifferences: [],
  variations: [
    'logins',
    'storage-quota',
    'rate-quota',
    'pauses',
    'disk',
    'bursts',
    'large-bodies',
    'tuning',
    'io-threads',
  ],
  vary,
  startReference: startMosquitto,
  generate,
  simpler,
  open: (server, options) => MqttSession.open(server, options),
};
