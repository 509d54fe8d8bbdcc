// The two settings without which KubeMQ's MQTT and AMQP 1.0 clients are served, but miss their channels.
import type { Environment } from '../../input/files/variables.js';
import { isServiceLink, valuesSource, type Source } from '../../ops/config/source.js';

/** Names that a user of Polymq's manual has no reason to set, unless the addresses are to be KubeMQ's. */
const KUBEMQ_NAME =
  /^(CONNECTORS(MQTT|CE|MCP|A2_A|_GRPC|_REST|_HTTP)_|CONNECTORS_(MQTT|AMQP10)_DEFAULT_PATTERN$|KUBEMQ_(TOKEN|LICENSE_))/;

/** Each takes the value `kubemq`, which matters only if the switch is on. */
export const ADDRESS_SETTINGS = [
  { key: 'connectors.mqtt.mapping', switchKey: 'connectors.mqtt.enable' },
  { key: 'connectors.amqp10.defaultDialect', switchKey: 'connectors.amqp10.enable' },
] as const;

/** Makes KubeMQ's addresses the default if the variables have come from KubeMQ. */
export function addressDefaults(environment: Environment, isOn: (key: string) => boolean): Source {
  const isFromKubemq = Object.entries(environment).some(
    ([name, text = '']) => KUBEMQ_NAME.test(name) && text !== '' && !isServiceLink(name, text),
  );
  const chosen = ADDRESS_SETTINGS.filter(({ switchKey }) => isFromKubemq && isOn(switchKey));
  return valuesSource('default', new Map(chosen.map(({ key }) => [key, 'kubemq'])));
}
