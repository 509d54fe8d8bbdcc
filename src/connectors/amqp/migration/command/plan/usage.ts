// Compares what RabbitMQ's clients use, besides the topology, with what Polymq offers.
import { unescape } from 'node:querystring';
import type { Table } from '../../../../../input/schemas/read.js';
import { entriesOf } from '../../../management/definitions/entries.js';
import { announcedRules, RABBITMQ_VERSIONS } from '../../../rabbitmq-versions.js';
import type { Resource } from '../../estate.js';
import { keyOf, labelOf, type BrokerFacts, type QueueName } from '../../steps.js';
import type { Overview, SourceApi, SourceConnection, SourceNode } from '../source-api.js';
import { listExamples } from './comparison.js';
import type { Finding } from './findings.js';
import type { Routing } from './routing.js';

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

const LOSSES =
  'A message that was sent over AMQP 1.0 moves in its 0-9-1 form, which lacks its subject, its address, the types of its ids and the milliseconds of its time';

export interface Situation {
  readonly overview: Overview;
  readonly facts: BrokerFacts;
  /** The definitions of the whole broker. */
  readonly file: Table;
  readonly routing: Routing;
  /** The queues that are copied. */
  readonly queues: readonly Resource[];
  hasVhost(vhost: string): boolean;
}

export class Usage {
  readonly #api: SourceApi;
  /** The queues that AMQP 1.0 clients have been seen to use, by `keyOf`. Undefined until such a client has been seen. */
  #usedByAmqp10: Set<string> | undefined;

  constructor(api: SourceApi) {
    this.#api = api;
  }

  async findings(situation: Situation): Promise<readonly Finding[]> {
    const all = await this.#api.connections();
    const nodes = await this.#api.nodes();
    const connections = all.filter(({ vhost }) => situation.hasVhost(vhost));
    const amqp10 = await this.#ofAmqp10(situation, all, nodes);
    const listeners = situation.overview.listeners.map(({ protocol }) => plainProtocol(protocol));
    const offered = new Set(
      amqp10.some(({ risk }) => risk !== undefined) ? [...listeners, 'amqp10'] : listeners,
    );
    return [
      ...ofVersion(situation),
      ...ofProtocols(offered, situation.facts, connections),
      ...amqp10,
      ...(offered.has('mqtt') ? MQTT : []),
      ...ofUsers(situation.file, connections),
      ...ofPlugins(nodes),
    ];
  }

  /** RabbitMQ does not say over which protocol a message has come, so its clients decide. */
  async #ofAmqp10(
    situation: Situation,
    connections: readonly SourceConnection[],
    nodes: readonly SourceNode[],
  ): Promise<readonly Finding[]> {
    const logins = await this.#api.logins(nodes, 'amqp10');
    for (const connection of connections)
      if (connection.protocol === '' ? logins !== 0 : connection.protocol.startsWith('AMQP 1'))
        await this.#noteLinks(connection, situation);
    const used = this.#usedByAmqp10;
    const queues = situation.queues.filter((one) =>
      used === undefined ? (logins ?? 0) > 0 : used.has(keyOf(one)),
    );
    if (queues.length === 0)
      return [
        {
          text: `${LOSSES}. RabbitMQ shows no such client for these queues, but an earlier one may have left messages`,
        },
      ];
    const who =
      used === undefined
        ? 'Such clients have logged in to RabbitMQ and are gone, so any queue may have their messages'
        : `Such clients use ${listExamples(queues.map((one) => labelOf(one)))}`;
    const text = `${LOSSES}. ${who}. To keep all of it, move their publishers first, and their consumers when they have emptied the queues in RabbitMQ`;
    return [{ text, risk: { name: 'amqp-1.0', queues, endsWithBacklog: true } }];
  }

  async #noteLinks(
    { name, vhost, protocol }: SourceConnection,
    { routing, queues }: Situation,
  ): Promise<void> {
    const addresses = await this.#api.linkAddresses(name);
    if (addresses === undefined && protocol === '') return;
    const used = (this.#usedByAmqp10 ??= new Set());
    const reached = (address: string): readonly QueueName[] => {
      const [, kind, encoded = ''] = /^\/(queues|exchanges)\/([^/]*)/.exec(address) ?? [];
      const place = { vhost, name: unescape(encoded) };
      if (kind === undefined) return queues.filter((one) => one.vhost === vhost);
      return kind === 'queues' ? [place] : routing.behind(place);
    };
    // A client without a link, or whose links cannot be read, may use any queue.
    for (const queue of (addresses?.length ? addresses : ['']).flatMap(reached))
      for (const one of [queue, ...routing.deadLetterTargets(queue)]) used.add(keyOf(one));
  }
}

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
    const count = connections.filter(({ protocol }) => pattern.test(protocol)).length;
    return { text: `RabbitMQ serves ${name} (connections now: ${count}), and Polymq does not. ${advice}` };
  });
}

function ofUsers(file: Table, connections: readonly SourceConnection[]): readonly Finding[] {
  const known = new Set(entriesOf(file, 'users').map(({ name }) => name));
  const clients = connections.filter(({ protocol }) => protocol !== '' && !protocol.startsWith('Direct'));
  const outside = clients.filter(
    ({ user, auth_mechanism }) => !known.has(user) || auth_mechanism === 'EXTERNAL',
  );
  return Array.from(new Set(outside.map(({ user }) => user)), (user) => ({
    text: `user '${user}' logs in to RabbitMQ with a certificate, a token or another back end. Give it a login in Polymq`,
  }));
}

function ofPlugins(nodes: readonly SourceNode[]): readonly Finding[] {
  if (nodes.every(({ enabled_plugins }) => enabled_plugins === undefined))
    return [{ text: 'RabbitMQ does not say which plug-ins it has. Check them with `rabbitmq-plugins list`' }];
  const enabled = new Set(nodes.flatMap(({ enabled_plugins = [] }) => enabled_plugins));
  return [...enabled]
    .filter((name) => !VISIBLE_PLUGINS.test(name))
    .map((name) => ({
      text: `Polymq lacks the plug-in ${name}. Check whether your applications rely on it`,
    }));
}
