import type { ChannelName } from '../../../core/channel-name.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { UNVERSIONED, type RabbitMqRules } from '../rabbitmq-versions.ts';
import { EMPTY_TABLE } from '../wire/field-table.ts';
import type { Properties } from '../wire/properties.ts';
import { effectiveArguments } from '../mapping/policy-definition.ts';
import { queueTypeOf } from '../mapping/queue-type.ts';
import { BindingTable, type BindingList } from './binding-table.ts';
import { sameTable } from './headers-match.ts';
import { PolicySet, type PolicySide } from './policy-set.ts';
import type {
  Binding,
  Destination,
  Exchange,
  ExchangeDefinition,
  ExchangeType,
  BridgeQueue,
  PolicyDefinition,
  Queue,
  QueueDefinition,
  QueueType,
  Tracer,
} from '../model/types.ts';
import { routingTypeOf } from '../model/types.ts';
import { MessageCounts, type ExchangeCounts } from '../model/message-counts.ts';

/** Exchanges that every virtual host has, with their types. The default exchange `''` is not among them: it has no bindings. */
const SYSTEM_EXCHANGES: readonly (readonly [string, ExchangeType, boolean])[] = [
  ['amq.direct', 'direct', false],
  ['amq.fanout', 'fanout', false],
  ['amq.topic', 'topic', false],
  ['amq.headers', 'headers', false],
  ['amq.match', 'headers', false],
  ['amq.rabbitmq.trace', 'topic', true],
];

const NO_BINDINGS: ReadonlySet<Binding> = new Set();
const EMPTY_LIST: BindingList = { bindings: [], leadsToExchange: false };

/** Flags for what a binding has done with a message: it has led to a queue, and its destination is an exchange. */
const ROUTED = 1;
const MATCHED_EXCHANGE = 2;

/** The state of routing one message. */
interface Walk {
  readonly keys: readonly string[];
  readonly properties: () => Properties;
  readonly reached: Set<Queue>;
  readonly isGone?: ((queue: Queue) => boolean) | undefined;
  /** Whether each exchange has led to a queue. It is false until that is known, so a cycle alone routes nothing. */
  readonly visited: Map<string, boolean>;
  readonly survey?: Survey;
}

/** Stands in for a message of which only a part is known. */
export interface Survey {
  /** The bindings that it can take. One that is not certain does not keep it from the alternate exchange. */
  bindingsOf(exchange: Exchange, table: BindingTable): Iterable<readonly [Binding, isCertain: boolean]>;
  noteAlternate(exchange: Exchange): void;
}

export interface VhostRules {
  readonly rules?: RabbitMqRules | undefined;
  readonly strict?: StrictMode | undefined;
}

/** The resources of one virtual host, and the routing between them. Only `Topology` changes it. */
export class Vhost {
  readonly name: string;
  readonly rules: RabbitMqRules;
  /** For the points that apply to its queues, whoever has declared them. A copy of the topology has none. */
  readonly strict: StrictMode | undefined;
  readonly exchanges = new Map<string, Exchange>();
  readonly queues = new Map<string, Queue>();
  readonly policies = new PolicySet();
  readonly exclusiveNames = new ExclusiveNames();
  readonly counts = new MessageCounts();
  readonly defaultExchangeCounts: ExchangeCounts = { in: 0, out: 0 };
  /** Totals since the start. */
  readonly churn = { connections: 0, channels: 0, queuesDeclared: 0, queuesCreated: 0, queuesDeleted: 0 };
  /** What was open on the other nodes of a cluster when they were last asked. */
  elsewhere = { connections: 0, channels: 0 };
  #quorumDeliveryLimit: number;
  /** The type of queues that are declared without `x-queue-type`. Undefined if none was set. */
  defaultQueueType: QueueType | undefined;
  /** Set while the firehose is on. As in RabbitMQ, that does not survive a restart. */
  tracer: Tracer | undefined;
  /** Set if one of its exchanges is bridged to MQTT's topics. */
  bridgeQueue: BridgeQueue | undefined;
  /** Hears the name of each queue and exchange that comes or goes, and of each queue that loses a binding. */
  onChanged: ((name: string) => void) | undefined;
  /** Set while routes are being bound to its built-in exchanges. It never rejects. */
  opening: Promise<void> | undefined;
  /** Names of queues that are being made. */
  readonly #expected = new Set<string>();
  readonly #byChannel = new Map<ChannelName, Queue>();
  readonly #sources = new Map<string, BindingTable>();
  /** The bindings by destination. */
  readonly #incoming = new Map<string, Set<Binding>>();
  /** Goes up with every change: routes remembered for another version are stale. */
  version = 0;

  /** `quorumDeliveryLimit` applies to quorum queues that have no limit of their own; negative means none. */
  constructor(name: string, quorumDeliveryLimit = -1, { rules = UNVERSIONED, strict }: VhostRules = {}) {
    this.name = name;
    this.rules = rules;
    this.strict = strict;
    this.#quorumDeliveryLimit = quorumDeliveryLimit;
    for (const [exchange, type, internal] of SYSTEM_EXCHANGES) {
      this.putExchange({
        name: exchange,
        type,
        durable: true,
        autoDelete: false,
        internal,
        arguments: EMPTY_TABLE,
      });
    }
  }

  /** Gives quorum queues a default delivery limit, unless they have one. */
  limitDeliveries(limit: number): void {
    if (this.#quorumDeliveryLimit >= 0) return;
    this.#quorumDeliveryLimit = limit;
    for (const queue of this.queues.values())
      if (queue.type === 'quorum') queue.effective = this.resolve(queue).effective;
  }

  /** Includes the queues that are being created, because they count against the queue limit too. */
  get queueCount(): number {
    return this.queues.size + this.#expected.size;
  }

  /**
   * Counts a queue that is being created. Returns a function that releases the reservation if the
   * creation fails.
   */
  expectQueue(name: string): () => void {
    this.#expected.add(name);
    return () => void this.#expected.delete(name);
  }

  putQueue(definition: QueueDefinition): Queue {
    this.#expected.delete(definition.name);
    const known = this.queues.get(definition.name);
    if (known !== undefined) return known;
    const queue: Queue = {
      ...definition,
      ...this.resolve(definition),
      consumers: 0,
      usedAt: 0,
      alive: true,
    };
    this.queues.set(queue.name, queue);
    this.#byChannel.set(queue.channel, queue);
    this.onChanged?.(queue.name);
    this.version++;
    return queue;
  }

  /** The queue or stream whose messages are in this channel of the core. */
  queueOfChannel(channel: ChannelName): Queue | undefined {
    return this.#byChannel.get(channel);
  }

  /** The type, policies and effective arguments of a queue under the current policies. */
  resolve(definition: QueueDefinition): Pick<Queue, 'type' | 'policies' | 'effective'> {
    const type = queueTypeOf(definition.arguments);
    const policies = this.policies.ofQueue(definition.name, type);
    const effective = effectiveArguments(definition.arguments, policies.definition);
    if (type !== 'quorum' || this.#quorumDeliveryLimit < 0 || effective.has('x-delivery-limit'))
      return { type, policies, effective };
    const limit = { tag: 'I', value: this.#quorumDeliveryLimit } as const;
    return { type, policies, effective: new Map(effective).set('x-delivery-limit', limit) };
  }

  removeQueue(name: string): void {
    const queue = this.queues.get(name);
    if (queue === undefined) return;
    queue.alive = false;
    this.churn.queuesDeleted++;
    this.exclusiveNames.delete(queue.exclusiveTo, name);
    this.queues.delete(name);
    this.#byChannel.delete(queue.channel);
    this.onChanged?.(name);
    this.version++;
  }

  putExchange(definition: ExchangeDefinition): void {
    const policies = this.policies.ofExchange(definition.name);
    this.exchanges.set(definition.name, {
      ...definition,
      policies,
      alternate: alternateOf(definition, policies.definition),
      published: 0,
    });
    this.onChanged?.(definition.name);
    this.version++;
  }

  /**
   * The policy `name` has been put or removed. Resolves again the queues and exchanges that it governed or that it matches now, and returns
   * the queues whose effective arguments changed.
   */
  applyPolicy(side: PolicySide, name: string): readonly Queue[] {
    const isAffected = (resource: Queue | Exchange): boolean =>
      resource.policies[side] === name || this.policies.matches(side, name, resource.name);
    const changed: Queue[] = [];
    for (const exchange of this.exchanges.values()) {
      if (!isAffected(exchange)) continue;
      exchange.policies = this.policies.ofExchange(exchange.name);
      exchange.alternate = alternateOf(exchange, exchange.policies.definition);
    }
    for (const queue of this.queues.values()) {
      if (!isAffected(queue)) continue;
      const { policies, effective } = this.resolve(queue);
      queue.policies = policies;
      if (sameTable(effective, queue.effective)) continue;
      queue.effective = effective;
      changed.push(queue);
    }
    this.version++;
    return changed;
  }

  removeExchange(name: string): void {
    if (this.exchanges.delete(name)) this.version++;
    this.onChanged?.(name);
  }

  /** For the built-in exchanges, which come and go with the virtual host. */
  reportExchanges(): void {
    for (const name of this.exchanges.keys()) this.onChanged?.(name);
  }

  putBinding(binding: Binding): void {
    let table = this.#sources.get(binding.source);
    if (table?.find(binding) !== undefined) return;
    if (table === undefined) this.#sources.set(binding.source, (table = new BindingTable()));
    table.add(binding);
    const destination = destinationKey(binding.destination);
    this.#incoming.getOrInsertComputed(destination, () => new Set()).add(binding);
    this.version++;
  }

  removeBinding(binding: Binding): void {
    const table = this.#sources.get(binding.source);
    const known = table?.find(binding);
    if (table === undefined || known === undefined) return;
    table.remove(known);
    if (known.destination.kind === 'queue') this.onChanged?.(known.destination.name);
    if (table.all.size === 0) this.#sources.delete(binding.source);
    const destination = destinationKey(known.destination);
    const incoming = this.#incoming.get(destination);
    if (incoming?.delete(known) === true && incoming.size === 0) this.#incoming.delete(destination);
    this.version++;
  }

  findBinding(wanted: Binding): Binding | undefined {
    return this.#sources.get(wanted.source)?.find(wanted);
  }

  bindingsFrom(source: string): ReadonlySet<Binding> {
    return this.#sources.get(source)?.all ?? NO_BINDINGS;
  }

  bindingList(source: string): BindingList {
    return this.#sources.get(source)?.list ?? EMPTY_LIST;
  }

  bindingsTo(destination: Destination): ReadonlySet<Binding> {
    return this.#incoming.get(destinationKey(destination)) ?? NO_BINDINGS;
  }

  /**
   * The queues a message reaches, each once. `exchange` is undefined for the default exchange. Cycles between exchanges
   * are safe; an exchange that reaches no queue hands over to its alternate exchange, or see `alternateOnlyIfUnmatched`.
   */
  route(
    exchange: Exchange | undefined,
    keys: readonly string[],
    properties: () => Properties,
    isGone?: Walk['isGone'],
  ): readonly Queue[] {
    const walk: Walk = { keys, properties, isGone, reached: new Set(), visited: new Map() };
    if (exchange === undefined) {
      for (const key of keys) this.#reachQueue(key, walk);
    } else {
      this.#follow(exchange, walk);
    }
    return [...walk.reached];
  }

  /** Like `route`, for a message that was accepted earlier. Its exchange may be gone by now. */
  routeByName(
    name: string,
    keys: readonly string[],
    properties: () => Properties,
    isGone?: Walk['isGone'],
  ): readonly Queue[] {
    const exchange = this.exchanges.get(name);
    return exchange === undefined && name !== '' ? [] : this.route(exchange, keys, properties, isGone);
  }

  /** The exchanges that `route` goes through, in order, beginning with `exchange`. */
  exchangesVisited(
    exchange: Exchange,
    keys: readonly string[],
    properties: () => Properties,
  ): readonly Exchange[] {
    const walk: Walk = { keys, properties, reached: new Set(), visited: new Map() };
    this.#follow(exchange, walk);
    return [...walk.visited.keys()].flatMap((name) => this.exchanges.get(name) ?? []);
  }

  /** Like `route`, and returns whether any queue can be reached. */
  survey(exchange: Exchange, key: string, survey: Survey): boolean {
    const walk: Walk = {
      keys: [key],
      properties: () => ({}),
      reached: new Set(),
      visited: new Map(),
      survey,
    };
    this.#follow(exchange, walk);
    return walk.reached.size > 0;
  }

  /** Returns whether the exchange leads to a queue, even one that another path has reached already. */
  #follow(exchange: Exchange, walk: Walk): boolean {
    walk.visited.set(exchange.name, false);
    const table = this.#sources.get(exchange.name);
    const matched = table === undefined ? 0 : this.#followBindings(exchange, table, walk);
    let isRouted = (matched & ROUTED) !== 0;
    if (this.bridgeQueue?.takes(exchange, walk.keys[0] ?? '') === true) {
      walk.reached.add(this.bridgeQueue.queue);
      isRouted = true;
    }
    const isSettled = isRouted || ((matched & MATCHED_EXCHANGE) !== 0 && this.rules.alternateOnlyIfUnmatched);
    if (exchange.alternate !== undefined && !isSettled) {
      walk.survey?.noteAlternate(exchange);
      isRouted = this.#followName(exchange.alternate, walk);
    }
    walk.visited.set(exchange.name, isRouted);
    return isRouted;
  }

  /** Returns the flags of all bindings that the message takes. */
  #followBindings(exchange: Exchange, table: BindingTable, walk: Walk): number {
    let flags = 0;
    if (walk.survey !== undefined) {
      for (const [binding, isCertain] of walk.survey.bindingsOf(exchange, table)) {
        const own = this.#followBinding(binding, walk);
        if (isCertain) flags |= own;
      }
      return flags;
    }
    // As in RabbitMQ, a message with several keys still takes only one binding of such an exchange.
    const keys = routingTypeOf(exchange) === 'x-modulus-hash' ? walk.keys.slice(0, 1) : walk.keys;
    for (const key of keys)
      for (const binding of table.match(exchange, key, walk.properties))
        flags |= this.#followBinding(binding, walk);
    return flags;
  }

  #followBinding({ destination: { kind, name } }: Binding, walk: Walk): number {
    if (kind === 'queue') return this.#reachQueue(name, walk) ? ROUTED : 0;
    return MATCHED_EXCHANGE | (this.#followName(name, walk) ? ROUTED : 0);
  }

  #followName(name: string, walk: Walk): boolean {
    const next = this.exchanges.get(name);
    return next !== undefined && (walk.visited.get(name) ?? this.#follow(next, walk));
  }

  #reachQueue(name: string, walk: Walk): boolean {
    const queue = this.queues.get(name);
    if (queue === undefined || walk.isGone?.(queue) === true) return false;
    walk.reached.add(queue);
    return true;
  }
}

function alternateOf(exchange: ExchangeDefinition, policy: PolicyDefinition): string | undefined {
  const argument = exchange.arguments.get('alternate-exchange');
  if (argument?.tag === 'S') return Buffer.from(argument.value).toString('utf8');
  const alternate = policy['alternate-exchange'];
  return typeof alternate === 'string' ? alternate : undefined;
}

function destinationKey({ kind, name }: Destination): string {
  return `${kind} ${name}`;
}

/** The names of each connection's exclusive queues, including those being created. An undefined id is ignored. */
class ExclusiveNames {
  readonly #byConnection = new Map<number, Set<string>>();

  add(connectionId: number | undefined, name: string): void {
    if (connectionId !== undefined)
      this.#byConnection.set(
        connectionId,
        (this.#byConnection.get(connectionId) ?? new Set<string>()).add(name),
      );
  }

  delete(connectionId: number | undefined, name: string): void {
    if (connectionId === undefined) return;
    const names = this.#byConnection.get(connectionId);
    if (names?.delete(name) === true && names.size === 0) this.#byConnection.delete(connectionId);
  }

  of(connectionId: number): readonly string[] {
    return [...(this.#byConnection.get(connectionId) ?? [])];
  }
}
