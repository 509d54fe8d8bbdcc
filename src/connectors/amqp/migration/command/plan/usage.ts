// Compares what RabbitMQ's clients use, besides the topology, with what Polymq offers.
import type { Clock } from '../../../../../base/clock.ts';
import type { Table } from '../../../../../input/schemas/read.ts';
import { entriesOf } from '../../../management/definitions/entries.ts';
import { announcedRules, RABBITMQ_VERSIONS } from '../../../rabbitmq-versions.ts';
import type { BrokerFacts } from '../../steps.ts';
import type { SourceApi, SourceConnection, SourceNode } from '../source-api.ts';
import { hasStatistics } from '../source-fields.ts';
import { Amqp10Usage } from './amqp10-usage.ts';
import { POLLING_RISK, type Finding } from './findings.ts';
import type { Situation } from './situation.ts';

/** By RabbitMQ's name for a listener: how its connections name the protocol, and what gives it to them in Polymq. */
const PROTOCOLS: Readonly<Record<string, readonly [RegExp | undefined, string]>> = {
  amqp10: [/^AMQP 1/, 'Set CONNECTORS_AMQP_AMQP10_ENABLE=true'],
  http: [
    undefined,
    "RabbitMQ's management API, which also manages its users, needs CONNECTORS_AMQP_MANAGEMENT_ENABLE=true",
  ],
  mqtt: [/MQTT/, "MQTT clients share RabbitMQ's topics only with CONNECTORS_MQTT_EXCHANGE=amq.topic"],
  stomp: [/^STOMP/, 'Set CONNECTORS_STOMP_ENABLE=true'],
  'http/web-stomp': [/^Web STOMP/, 'Set CONNECTORS_STOMP_ENABLE=true'],
  stream: [/^stream/i, 'Its clients must read and write streams over AMQP'],
};

/** The plug-ins whose use shows in the definitions, the listeners or the connections. */
const VISIBLE_PLUGINS =
  /^rabbitmq_(management|shovel|(\w+_)?federation|\w+_exchange$|(web_)?(stomp|mqtt)|web_dispatch|amqp1_0|stream|prometheus|peer_discovery|top$)/;

export class Usage {
  readonly #api: SourceApi;
  readonly #amqp10: Amqp10Usage;

  constructor(api: SourceApi, clock: Clock) {
    this.#api = api;
    this.#amqp10 = new Amqp10Usage(api, clock);
  }

  async findings(situation: Situation): Promise<readonly Finding[]> {
    const all = await this.#api.connections();
    const nodes = await this.#api.nodes();
    const connections = all.filter(({ vhost }) => vhost === undefined || situation.hasVhost(vhost));
    const amqp10 = await this.#amqp10.findings(situation, all, nodes);
    const listeners = (await this.#api.protocols(situation.overview))?.map(plainProtocol);
    const offered = new Set([...(listeners ?? []), ...(this.#amqp10.hasClients ? ['amqp10'] : [])]);
    return [
      ...ofVersion(situation),
      ...(hasStatistics(situation.overview) ? [] : WITHOUT_STATISTICS),
      ...(listeners === undefined ? [UNKNOWN_PROTOCOLS] : []),
      ...ofProtocols(offered, situation.facts, connections),
      ...amqp10,
      ...(offered.has('mqtt') ? MQTT : []),
      ...ofUsers(situation.file, connections),
      ...ofPlugins(nodes),
    ];
  }
}

/** `ConsumerWatch` holds the queues back, because the risk concerns only a command that follows. */
const WITHOUT_STATISTICS: readonly Finding[] = [
  {
    text: "RabbitMQ's statistics are off, so the command cannot tell whether a client polls a queue with basic.get. Until you turn them on, --follow forwards no queue",
    risk: { name: POLLING_RISK, queues: [], endsWithBacklog: true },
  },
];

const UNKNOWN_PROTOCOLS: Finding = {
  text: 'RabbitMQ does not say which protocols it serves. If MQTT is one, its retained messages and sessions do not move. Check with `rabbitmq-diagnostics listeners`',
  risk: { name: 'mqtt', queues: [] },
};

const MQTT: readonly Finding[] = [
  {
    text: 'RabbitMQ serves MQTT. Its retained messages cannot be read, and its sessions do not move. Publish the retained messages again in Polymq, and move each device before the publishers of its topics',
    risk: { name: 'mqtt', queues: [] },
  },
  { text: "RabbitMQ's users cannot log in over MQTT. Add the devices' users with `polymq users add`" },
];

function plainProtocol(listener: string): string {
  return listener
    .replace(/\/ssl$/, '')
    .replace(/^https/, 'http')
    .replace('http/web-mqtt', 'mqtt');
}

function ofVersion({
  overview: { rabbitmq_version: version },
  facts,
  queues,
}: Situation): readonly Finding[] {
  const isReached = (series: string): boolean => series.localeCompare(version, 'en', { numeric: true }) <= 0;
  const wanted = RABBITMQ_VERSIONS.findLast(isReached) ?? RABBITMQ_VERSIONS[0];
  if (facts.rabbitmqVersion === wanted) return [];
  const text = `Polymq orders, limits and counts deliveries as RabbitMQ ${version} does only with CONNECTORS_AMQP_RABBITMQ_VERSION=${wanted}. Set that before you move`;
  const countsMore =
    announcedRules({ serverVersion: version }).countsOnlyFailures &&
    !announcedRules(facts).countsOnlyFailures;
  const limited = countsMore ? queues.filter(({ settings }) => 'x-delivery-limit' in settings) : [];
  return limited.length === 0
    ? [{ text }]
    : [{ text: `${text}, or each nack uses up a delivery`, risk: { name: 'version', queues: limited } }];
}

function ofProtocols(
  offered: ReadonlySet<string>,
  facts: BrokerFacts,
  connections: readonly SourceConnection[],
): readonly Finding[] {
  const served = new Set(facts.protocols.map(plainProtocol));
  return Object.entries(PROTOCOLS).flatMap(([name, [pattern, advice]]) => {
    if (!offered.has(name) || served.has(name)) return [];
    if (pattern === undefined) return { text: advice };
    const count = connections.filter(
      ({ protocol }) => protocol !== undefined && pattern.test(protocol),
    ).length;
    const now = connections.every(({ protocol }) => protocol === undefined)
      ? ''
      : ` (connections now: ${count})`;
    return { text: `RabbitMQ serves ${name}${now}, and Polymq does not. ${advice}` };
  });
}

function ofUsers(file: Table, connections: readonly SourceConnection[]): readonly Finding[] {
  const known = new Set(entriesOf(file, 'users').map(({ name }) => name));
  const outside = connections.flatMap(({ name, user, protocol, auth_mechanism }) => {
    // The connection of a plug-in has the name of an Erlang process.
    if (user === undefined || name.startsWith('<') || protocol?.startsWith('Direct') === true) return [];
    return !known.has(user) || auth_mechanism === 'EXTERNAL' ? user : [];
  });
  return Array.from(new Set(outside), (user) => ({
    text: `user '${user}' logs in to RabbitMQ with a certificate, a token or another back end. Give it a login in Polymq`,
  }));
}

function ofPlugins(nodes: readonly SourceNode[]): readonly Finding[] {
  if (nodes.some(({ enabled_plugins }) => enabled_plugins === undefined))
    return [{ text: 'RabbitMQ does not say which plug-ins it has. Check them with `rabbitmq-plugins list`' }];
  const enabled = new Set(nodes.flatMap(({ enabled_plugins = [] }) => enabled_plugins));
  return [...enabled]
    .filter((name) => !VISIBLE_PLUGINS.test(name))
    .map((name) => ({
      text: `Polymq lacks the plug-in ${name}. Check whether your applications rely on it`,
    }));
}
