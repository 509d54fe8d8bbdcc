import { containsIgnoringCase } from '../base/text-search.ts';
import { inSlices } from '../base/slices.ts';
import { connectionId, type ClientConnection } from '../transport/net/client-connection.ts';
import type { Connector } from '../connectors/kit/connector.ts';
import { BrokerError } from '../core/errors.ts';
import type { NodeBus } from '../core/ports/node-bus.ts';
import type { Json } from './api/responses/json.ts';
import type { ProtocolCatalog } from './protocols.ts';
import { nextTurn } from '../base/turn.ts';
import type { Broker } from '../core/broker-api.ts';
import type { ChannelName } from '../core/channel-name.ts';
import { receiversOf } from './receivers.ts';
import { CONNECTIONS } from './services.ts';

/** Most queues whose consumers one page looks up. */
const QUEUES_MAX = 200;

export interface ConnectionQuery {
  /** Only this connection. */
  readonly id?: string | undefined;
  /** Matches the peer, the user, the name, the library and the consumed channels. */
  readonly search: string;
  /** Words that `ProtocolCatalog` knows, separated by commas. Nodes ask each other for one listener at a time. */
  readonly protocol?: string | undefined;
  readonly offset: number;
  readonly max: number;
}

type ConnectionJson = Json<'Connection'>;
export type ConnectionPage = Pick<Json<'ConnectionList'>, 'connections' | 'total'>;

interface Parts {
  readonly connectors: readonly Connector[];
  readonly protocols: ProtocolCatalog;
  readonly broker: Broker;
}

/** The client connections of all connectors on all nodes. An id is `PROTOCOL-NUMBER`, followed in a cluster by `@NODE`. */
export class Connections {
  readonly #connectors: readonly Connector[];
  readonly #catalog: ProtocolCatalog;
  readonly #bus: NodeBus;
  readonly #broker: Broker;

  constructor({ connectors, protocols, broker }: Parts, bus: NodeBus) {
    this.#broker = broker;
    this.#catalog = protocols;
    this.#connectors = connectors;
    this.#bus = bus;
    CONNECTIONS.serve(bus, (question) =>
      'list' in question ? this.#listOwn(question.list) : this.#closeOwn(question.close, question.reason),
    );
  }

  /** The oldest first. */
  async list(query: ConnectionQuery): Promise<Json<'ConnectionList'>> {
    const words = query.protocol?.split(',');
    const listeners = words?.flatMap((word) => this.#catalog.select(word)?.listeners ?? []);
    const queries = listeners ? [...new Set(listeners)].map((protocol) => ({ ...query, protocol })) : [query];
    const [own, others] = await Promise.all([
      Promise.all(queries.map((one) => this.#listOwn(one))),
      Promise.all(queries.map((list) => CONNECTIONS.askAll(this.#bus, { list }))),
    ]);
    const pages = [...own, ...others.flatMap(({ answers }) => [...answers.values()])];
    const all = pages.flatMap(({ connections }) => connections).sort(byAge);
    // An unknown word matches nothing. It is not an error, because released clients may send any.
    const unknown = words?.filter((word) => this.#catalog.select(word) === undefined) ?? [];
    const warnings = unknown.map((word) => this.#catalog.problemWith(word));
    return {
      connections: await this.#withReceivers(all.slice(query.offset, query.offset + query.max)),
      total: pages.reduce((sum, { total }) => sum + total, 0),
      unreachableNodes: Math.max(0, ...others.map(({ unreachable }) => unreachable)),
      ...(warnings.length > 0 && { warnings }),
    };
  }

  async close(id: string, reason: string): Promise<void> {
    const node = id.slice(id.indexOf('@') + 1);
    const bus = this.#bus;
    const isElsewhere = node !== bus.self && bus.members().includes(node);
    const closed = await (isElsewhere
      ? CONNECTIONS.ask(bus, node, { close: id, reason })
      : this.#closeOwn(id, reason));
    if (!closed) throw new BrokerError('not-found', `There is no open connection '${id}'.`);
  }

  /** The queues know their consumers, also when those are connected to another node. */
  async #withReceivers(connections: readonly ConnectionJson[]): Promise<ConnectionJson[]> {
    const channels = [...new Set(connections.flatMap(({ consumes }) => consumes))].slice(0, QUEUES_MAX);
    const byId = new Map<string | undefined, Json<'Receiver'>[]>();
    const lists: Promise<Json<'Receiver'>[] | undefined>[] = [];
    for (const channel of channels) {
      await nextTurn();
      lists.push(receiversOf(this.#broker, channel as ChannelName).catch(() => undefined));
    }
    for (const { connection, ...receiver } of (await Promise.all(lists)).flatMap((list) => list ?? []))
      byId.getOrInsert(connection?.id, []).push(receiver);
    return connections.map((one) => ({ ...one, receivers: byId.get(one.id) }));
  }

  async #listOwn({ id, search, protocol, offset, max }: ConnectionQuery): Promise<ConnectionPage> {
    const hasText = containsIgnoringCase(search);
    const found: ConnectionJson[] = [];
    await inSlices(this.#all(), (connection) => {
      if (id !== undefined && this.#idOf(connection) !== id) return;
      const { close: _, ...json } = connection;
      const words = [json.peer, json.user, json.name, json.library, ...json.consumes].join(' ');
      if ((protocol ?? json.protocol) === json.protocol && hasText(words))
        found.push({ ...json, id: this.#idOf(connection), node: this.#bus.label });
    });
    return { connections: found.sort(byAge).slice(0, offset + max), total: found.length };
  }

  async #closeOwn(id: string, reason: string): Promise<boolean> {
    let found: ClientConnection | undefined;
    await inSlices(this.#all(), (connection) => {
      if (this.#idOf(connection) === id) found = connection;
    });
    found?.close(reason);
    return found !== undefined;
  }

  *#all(): Iterable<ClientConnection> {
    for (const connector of this.#connectors) yield* connector.connections();
  }

  #idOf({ protocol, id }: ClientConnection): string {
    return connectionId(protocol, id, this.#bus.label);
  }
}

function byAge(a: ConnectionJson, b: ConnectionJson): number {
  return a.connectedAt - b.connectedAt || (a.id < b.id ? -1 : 1);
}
