import { existsSync } from 'node:fs';
import { asBoolean } from '../../../input/files/scalars.ts';
import type { Environment } from '../../../input/files/variables.ts';
import { isLoopbackHost } from '../../../transport/net/loopback.ts';
import type { ForeignReader } from '../../kit/foreign-settings.ts';
import { erlangEntries, readConfigFiles, readPlugins, type ConfigEntry } from './config-files.ts';
import { Entries } from './entries.ts';
import { MQTT_EXCHANGE, readGuards } from './guards.ts';
import { warnOfUnused } from './unused.ts';

const DEFINITIONS = 'connectors.amqp.definitionsFile';
const PORT = 'connectors.amqp.port';
const MANAGEMENT_PORT = 'connectors.amqp.managementPort';

/** Polymq's settings by their names in `rabbitmq.conf`. */
const KEYS: ReadonlyMap<string, string> = new Map([
  ['load_definitions', DEFINITIONS],
  ['management.load_definitions', DEFINITIONS],
  ['definitions.local.path', DEFINITIONS],
  ['listeners.tcp.default', PORT],
  ['management.tcp.port', MANAGEMENT_PORT],
  ['management.listener.port', MANAGEMENT_PORT],
  ['default_user', 'connectors.amqp.initialUser'],
  ['default_pass', 'connectors.amqp.initialPassword'],
  ['default_vhost', 'connectors.amqp.initialVhost'],
  ['default_queue_type', 'connectors.amqp.defaultQueueType'],
  ['max_message_size', 'connectors.amqp.maxMessageSize'],
  ['consumer_timeout', 'connectors.amqp.consumerTimeoutMs'],
  ['heartbeat', 'connectors.amqp.heartbeatSeconds'],
  ['channel_max', 'connectors.amqp.channelMax'],
  ['frame_max', 'connectors.amqp.maxFrameSize'],
]);

/** These count only if the MQTT plug-in is enabled. */
const MQTT_KEYS: ReadonlyMap<string, string> = new Map([
  ['mqtt.exchange', MQTT_EXCHANGE],
  ['mqtt.vhost', 'connectors.mqtt.vhost'],
]);
/** The second enables the first. */
const MQTT_PLUGINS = ['rabbitmq_mqtt', 'rabbitmq_web_mqtt'];

/** The variables that stand for a line of `rabbitmq.conf`. Those that end in `_NUMBER` belong to Bitnami's image. */
const VARIABLES = {
  RABBITMQ_NODE_PORT_NUMBER: 'listeners.tcp.default',
  RABBITMQ_NODE_PORT: 'listeners.tcp.default',
  RABBITMQ_MANAGEMENT_PORT_NUMBER: 'management.tcp.port',
};

const ERLANG_ARGUMENTS = [
  'RABBITMQ_SERVER_ERL_ARGS',
  'RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS',
  'RABBITMQ_SERVER_START_ARGS',
];
/** `-rabbit load_definitions "/path"`. Compose files quote the path in many ways. */
const DEFINITIONS_ARGUMENT = /-rabbit\w*\s+load_definitions\s+(?:['<]*"([^"]*)"|'([^']*)'|(\S+))/g;
const BITNAMI_DEFINITIONS = '/app/load_definition.json';

/** Takes the settings from RabbitMQ's variables, and from the files that they name. */
export const readRabbitMqVariables: ForeignReader = (environment, given) => {
  const warnings: string[] = [];
  const warn = (text: string): void => void warnings.push(text);
  const entries = new Entries(
    [...readConfigFiles(environment, warn), ...entriesOf(environment)],
    environment,
    warn,
  );
  const { values } = entries;
  const mqtt = readPlugins(environment, warn).find(({ name }) => MQTT_PLUGINS.includes(name));
  if (mqtt !== undefined)
    values.set(MQTT_EXCHANGE, { key: MQTT_EXCHANGE, variable: mqtt.variable, value: 'amq.topic' });
  for (const entry of entries.rest) {
    const { name, value } = entry;
    const key = KEYS.get(name.replace(/^(listeners\.tcp)\.\w+$/, '$1.default')) ?? MQTT_KEYS.get(name);
    if (key === undefined) continue;
    entries.markTaken(entry);
    if (mqtt === undefined && MQTT_KEYS.has(name)) continue;
    // A listener may have an address before its port.
    const address = key === PORT ? /^(.+):\d+$/.exec(value)?.[1] : undefined;
    if (address !== undefined && isLoopbackHost(address) && !isLoopbackHost(given('host')))
      entries.warn(entry, `is bound to ${given('host')} (POLYMQ_HOST), not to ${address}`);
    entries.set(key, entry, key === PORT ? value.replace(/^[^/]*:/, '') : value);
  }
  const definitions = values.get(DEFINITIONS);
  const path = String(definitions?.value);
  const isMissing = definitions !== undefined && !existsSync(path);
  if (isMissing) values.delete(DEFINITIONS);
  readGuards(entries, given);
  warnOfUnused(entries);
  if (isMissing) warn(`${definitions.variable}: no definitions are loaded, because ${path} does not exist`);
  return { values: [...values.values()], warnings };
};

function entriesOf(environment: Environment): readonly ConfigEntry[] {
  const readVariable = (variable: string): string => environment[variable]?.trim() ?? '';
  const entries = Object.entries(VARIABLES).map(([origin, name]) => ({
    name,
    value: readVariable(origin),
    origin,
  }));
  const name = 'load_definitions';
  if (asBoolean(readVariable('RABBITMQ_LOAD_DEFINITIONS')) === true) {
    const value = readVariable('RABBITMQ_DEFINITIONS_FILE') || BITNAMI_DEFINITIONS;
    entries.push({ name, value, origin: 'RABBITMQ_LOAD_DEFINITIONS' });
  }
  for (const origin of ERLANG_ARGUMENTS) {
    const text = readVariable(origin).replaceAll('\\"', '"');
    entries.push(...erlangEntries(text, origin));
    for (const [, double, single, plain] of text.matchAll(DEFINITIONS_ARGUMENT))
      entries.push({ name, value: double ?? single ?? plain ?? '', origin });
  }
  return entries.filter(({ value }) => value !== '');
}
