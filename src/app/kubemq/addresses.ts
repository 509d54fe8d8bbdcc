// The two settings without which KubeMQ's MQTT and AMQP 1.0 clients are served, but miss their channels.
import type { Environment } from '../../input/files/variables.js';
import type { Loaded } from '../../ops/config/load.js';
import { isServiceLink } from '../../ops/config/source.js';
import type { Config } from '../settings.js';

/** Names that a user of Polymq's manual has no reason to set, unless the addresses are to be KubeMQ's. */
const KUBEMQ_NAME =
  /^(CONNECTORS(MQTT|CE|MCP|A2_A|_GRPC|_REST|_HTTP)_|CONNECTORS_(MQTT|AMQP10)_DEFAULT_PATTERN$|KUBEMQ_(TOKEN|LICENSE_))/;

/** Their defaults are released, and are not KubeMQ's. Each takes the value `kubemq`. */
export const ADDRESS_SETTINGS = [
  {
    key: 'connectors.mqtt.mapping',
    variable: 'CONNECTORS_MQTT_MAPPING',
    matters: ({ connectors }: Config): boolean => connectors.mqtt.enable,
    valueIn: ({ connectors }: Config): string => connectors.mqtt.mapping,
    effect: "an MQTT message to queues/jobs is acknowledged, but does not reach the native queue 'jobs'",
  },
  {
    key: 'connectors.amqp10.defaultDialect',
    variable: 'CONNECTORS_AMQP10_DEFAULT_DIALECT',
    matters: ({ connectors: { amqp, amqp10 } }: Config): boolean =>
      amqp10.enable && amqp.enable && amqp.amqp10Enable,
    valueIn: ({ connectors }: Config): string => connectors.amqp10.defaultDialect,
    effect: "an AMQP 1.0 message to the address jobs is accepted, but does not reach the native queue 'jobs'",
  },
] as const;

/** One warning for each of those settings that is left to its default, if the variables have come from KubeMQ. */
export function addressWarnings(
  environment: Environment,
  { config, origins }: Loaded<Config>,
): readonly string[] {
  const sign = Object.entries(environment).find(
    ([name, text = '']) => KUBEMQ_NAME.test(name) && text !== '' && !isServiceLink(name, text),
  )?.[0];
  if (sign === undefined) return [];
  return ADDRESS_SETTINGS.filter(({ key, matters }) => matters(config) && origins.get(key) === 'default').map(
    ({ variable, valueIn, effect }) =>
      `${sign} looks like a move from KubeMQ. Unlike there, ${effect}. Set ${variable}=kubemq for KubeMQ's addresses, or ${variable}=${valueIn(config)} to end this warning`,
  );
}
