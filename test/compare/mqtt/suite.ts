import { mosquittoServer } from '../../support/harness/foreign.js';
import type { Suite } from '../suite.js';
import { DIFFERENCES } from './differences.js';
import { generate } from './generate.js';
import { IN_FLIGHT_MAX, startMosquitto } from './mosquitto.js';
import { MqttSession } from './session.js';
import { simpler, type Step } from './steps.js';
import { vary } from './variations.js';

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
  variations: ['logins', 'storage-quota', 'rate-quota', 'pauses', 'disk', 'bursts', 'large-bodies', 'tuning'],
  vary,
  startReference: startMosquitto,
  generate,
  simpler,
  open: (server, options) => MqttSession.open(server, options),
};
