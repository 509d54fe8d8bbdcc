import { ADVANCED, field, KEY_FIELD, type KindDescription } from '../../kit/resources/resource-kinds.ts';

export const TOPIC = 'mqtt-topic';
export const RETAINED = 'mqtt-retained';
export const SESSION = 'mqtt-session';
export const SHARE = 'mqtt-shared-subscription';

const MQTT = { protocolName: 'MQTT' } as const;

export const DESCRIPTIONS = {
  [TOPIC]: { ...MQTT, type: 'MQTT topic', role: 'topic', linksTo: [TOPIC], fields: [] },
  [RETAINED]: {
    ...MQTT,
    type: 'MQTT retained message',
    role: 'topic',
    linksTo: [],
    fields: [
      field('name', 'text', 'The topic, such as sensors/kitchen/temperature.', {
        ...KEY_FIELD,
        label: 'Topic',
      }),
      field('payload', 'text', 'The message as text. Current subscribers get it too.'),
      field('payloadBase64', 'text', 'A binary message, in place of the payload.', ADVANCED),
      field('qos', 'number', 'The highest QoS with which it is delivered.', {
        default: 1,
        min: 0,
        max: 2,
        label: 'QoS',
      }),
      field('contentType', 'text', 'For MQTT 5 subscribers.', ADVANCED),
      field('userProperties', 'map', 'For MQTT 5 subscribers.', ADVANCED),
    ],
  },
  [SESSION]: {
    ...MQTT,
    type: 'MQTT session',
    role: 'queue',
    linksTo: [TOPIC, SHARE],
    sources: ['subscriptions'],
    onlyPushes: true,
    fields: [
      field('name', 'text', 'The client must connect with this id, and without Clean Start.', {
        ...KEY_FIELD,
        label: 'Client id',
      }),
      field('subscriptions', 'json', 'A list such as [{"filter": "sensors/#", "qos": 1}].'),
      field('expirySeconds', 'number', 'How long it is kept without a connection. The default is for ever.', {
        min: 1,
        unit: 'seconds',
      }),
      field('user', 'text', 'Who may connect to it. The default is the first user who does.', ADVANCED),
    ],
  },
  [SHARE]: {
    ...MQTT,
    type: 'MQTT shared subscription',
    role: 'queue',
    linksTo: [TOPIC],
    sources: ['subscriptions'],
    onlyPushes: true,
    fields: [
      field('name', 'text', 'Clients subscribe to $share/{name}/{filter}.', KEY_FIELD),
      field('filter', 'text', 'A topic filter, such as sensors/+/temperature.', KEY_FIELD),
    ],
  },
} as const satisfies Record<string, KindDescription>;

export function shareIdOf(group: string, filter: string): string {
  return `${group}/${filter}`;
}
