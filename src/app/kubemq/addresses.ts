// The two settings without which KubeMQ's MQTT and AMQP 1.0 clients are served, but miss their channels.
import type { Environment } from '../../input/files/variables.ts';
import { isServiceLink, valuesSource, type Source } from '../../ops/config/source.ts';

/** Names that a user of Polymq's manual has no reason to set, unless the addresses are to be KubeMQ's. */
const KUBEMQ_NAME =
  /^(CONNECTORS(MQTT|CE|MCP|A2_A|_HTTP)_|CONNECTORS_(MQTT|AMQP10)_DEFAULT_PATTERN$|KUBEMQ_(TOKEN|LICENSE_))/;
/** KubeMQ's names that are also Polymq's. A broker with ordinary MQTT or RabbitMQ clients may have them. */
const SHARED_NAME = /^CONNECTORS_(GRPC|REST)_/;

const MQTT = { key: 'connectors.mqtt.mapping', switchKey: 'connectors.mqtt.enable' } as const;
const AMQP10 = { key: 'connectors.amqp10.defaultDialect', switchKey: 'connectors.amqp10.enable' } as const;

/** Each takes the value `kubemq`, which matters only if the switch is on. */
export const ADDRESS_SETTINGS = [MQTT, AMQP10] as const;

/** Makes KubeMQ's addresses the default if the variables have come from KubeMQ. */
export function addressDefaults(environment: Environment, isOn: (key: string) => boolean): Source {
  const names = Object.entries(environment).flatMap(([name, text = '']) =>
    text === '' || isServiceLink(name, text) ? [] : name,
  );
  const has = (pattern: RegExp): boolean => names.some((name) => pattern.test(name));
  // KubeMQ's switch for AMQP 1.0 has the same name as Polymq's, so it takes a second sign.
  const asksForAmqp10 = names.includes('CONNECTORS_AMQP10_ENABLE') && has(SHARED_NAME);
  const chosen = has(KUBEMQ_NAME) ? ADDRESS_SETTINGS : asksForAmqp10 ? [AMQP10] : [];
  const enabled = chosen.filter(({ switchKey }) => isOn(switchKey));
  return valuesSource('default', new Map(enabled.map(({ key }) => [key, 'kubemq'])));
}
