import { distance } from 'fastest-levenshtein';
import { notAQueue, type ChannelPrefix } from '../../../connectors/kit/channel-prefixes.ts';
import { isVisible, labelOf, ResourceManager } from '../../../connectors/kit/resources/resource-manager.ts';
import { isNativeKind } from '../../../connectors/kit/resources/resource-kinds.ts';
import type { Resource } from '../../../connectors/kit/resources/resources.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { StateQueueTest } from '../../../core/queue-stats-types.ts';
import type { ProtocolCatalog } from '../../protocols.ts';

/** A name is suggested when it is at most this many edits away, and the edits change at most half of what follows the prefix. */
const SUGGESTION_EDITS_MAX = 3;
/** Most resources of one name that a warning lists. */
const NAMESAKES_MAX = 5;

export interface ResourceSource {
  /** The broker without access checks. It is only used to look up names. */
  readonly broker: Broker;
  readonly open: () => Promise<ResourceManager>;
  readonly protocols: ProtocolCatalog;
  readonly holdsState?: StateQueueTest;
}

/** Adds the `warnings` field to a response if there are any. */
export function withWarnings<T extends object>(json: NoInfer<T>, warnings: readonly string[]): T {
  return { ...json, ...(warnings.length > 0 && { warnings }) };
}

/** The connectors' resources behind channel names, for one request. */
export class Resources {
  readonly manager: ResourceManager;
  readonly #broker: Broker;
  readonly #client: Client;

  private constructor(broker: Broker, manager: ResourceManager, client: Client) {
    this.#broker = broker;
    this.manager = manager;
    this.#client = client;
  }

  /** Without a source, no name belongs to a connector. */
  static async open(source: ResourceSource | undefined, client: Client): Promise<Resources> {
    const broker = source?.broker ?? client.broker;
    const manager =
      (await source?.open()) ?? new ResourceManager([], { prefixes: [], prefixOf: () => undefined });
    // In a cluster, a topic may just have been created through another node.
    await broker.refresh([]);
    return new Resources(broker, manager, client);
  }

  /** The topic that a send to this name publishes to, if there is one. */
  topicOf(channel: ChannelName): Resource | undefined {
    const real = this.#broker.resolve(channel);
    const named = this.#topic(channel) ?? this.#topic(real);
    if (named !== undefined || this.#broker.queueStats(real) !== undefined) return named;
    // A topic's own name may be an alias of this log.
    return this.#namesOf(channel)
      .map((name) => this.#topic(name))
      .find((topic) => topic?.usesLog === true);
  }

  /** The implicit topic of this name, also if a queue stands in for it. */
  implicitTopicOf(channel: ChannelName): Resource | undefined {
    const { manager } = this;
    const key = this.#broker.queueStats(channel)?.settings.standsInFor;
    const topic =
      key !== undefined && manager.kinds.includes(key.kind)
        ? manager.collection(key.kind).get(key.id)
        : this.#topic(channel);
    return topic?.isImplicit === true && topic.channel === channel ? topic : undefined;
  }

  /** The resource that depends on this queue, under any of the queue's names. */
  ownerOf(channel: ChannelName): Resource | undefined {
    return this.#resourcesOf(channel).find(({ queueDeletion }) => queueDeletion !== undefined);
  }

  /** All resources that the client may see under this channel name. An exchange can share its name with a queue, and a queue with a log. */
  behind(channel: ChannelName): readonly Resource[] {
    const { manager } = this;
    const real = this.#broker.baseOf(channel);
    const others = manager.kinds.flatMap((kind) => {
      const collection = manager.collection(kind);
      if (isNativeKind(kind)) return collection.get(real) ?? [];
      return collection.description.role === 'route' && collection.description.edge === undefined
        ? [...collection.list('')].filter((one) => one.channel === channel)
        : [];
    });
    return [...this.#resourcesOf(channel), ...others].filter((one) => isVisible(one, this.#client));
  }

  /** Warnings for a message that was stored in the queue or log of this name although no connector will deliver it. */
  warningsFor(channel: ChannelName, kind: 'queue' | 'log'): readonly string[] {
    const resources = this.#resourcesOf(channel);
    const real = this.#broker.baseOf(channel);
    if (kind === 'log' && resources.some(({ usesLog }) => usesLog)) return [];
    if (kind === 'queue' && resources.some(({ role }) => role === 'queue'))
      return this.ungroupedProblems(channel);
    const stored = `Messages were stored in the plain ${kind} '${real}'`;
    const [other] = resources;
    if (other?.role === 'internal' && kind === 'queue')
      return [`'${real}' is used internally by ${labelOf(other)}. Do not send messages to it.`];
    if (other !== undefined) return [`'${real}' is not the ${kind} of ${labelOf(other)}. ${stored}.`];
    const namespace = this.#namespaceOf(real);
    if (namespace === undefined)
      return [...this.#blockingWarnings(real, stored), ...this.namesakeWarnings(channel)];
    return [`No ${namespace.type} exists for this name. ${stored}.${this.#suggestion(real)}`];
  }

  /** Why no receiver would get a message that is stored under this name, because it names none of the queue's groups. */
  ungroupedProblems(channel: ChannelName): readonly string[] {
    const real = this.#broker.baseOf(channel);
    if (this.#broker.resolve(channel) !== real) return [];
    return this.#resourcesOf(channel).flatMap((resource) => {
      if (resource.role !== 'queue') return [];
      const { format } = this.manager.collection(resource.kind);
      return format?.ungroupedProblem?.({ broker: this.#broker, channel: real, resource }) ?? [];
    });
  }

  /** Warns if the name is that of a native channel, and also the name that another protocol's clients use for a resource. */
  namesakeWarnings(channel: ChannelName): readonly string[] {
    const advice = this.#namesakeAdvice(channel);
    // An alias leads where its owner wants it to.
    const isNative =
      advice !== '' && this.#broker.resolve(channel) === channel && this.#resourcesOf(channel).length === 0;
    return isNative ? [`'${channel}' is a channel of the native API.${advice}`] : [];
  }

  /** Throws `invalid-argument` if only a topic of a running connector can have this name. */
  requireQueueName(channel: ChannelName): void {
    const real = this.#broker.resolve(channel);
    const claim = this.#claimOf(real);
    if (claim?.hasOnlyTopics === true) throw notAQueue(real, claim);
  }

  /** The error for a queue that does not exist, with what the user may have meant. */
  queueNotFound(channel: ChannelName): BrokerError {
    const topic = this.topicOf(channel);
    return topic !== undefined && isVisible(topic, this.#client)
      ? new BrokerError('not-found', `'${channel}' is ${labelOf(topic)}, not a queue.`)
      : this.#notFound('Queue', channel);
  }

  logNotFound(channel: ChannelName): BrokerError {
    return this.#notFound('Log', channel);
  }

  #notFound(type: string, channel: ChannelName): BrokerError {
    const detail = `${type} '${channel}' does not exist.`;
    return new BrokerError('not-found', detail + this.#suggestion(channel), {
      errorCode: 'missing-channel',
      detail,
    });
  }

  /** Warns if a native channel takes the name that a resource of a running connector would have. */
  #blockingWarnings(channel: ChannelName, stored: string): readonly string[] {
    const claimed = this.#claimOf(channel);
    if (claimed === undefined) return [];
    return [
      `No ${claimed.type} exists for this name. ${stored}. A ${claimed.type} of this name cannot be created until you delete that channel.${this.#suggestion(channel)}`,
    ];
  }

  /** The prefix of a running connector that the name starts with, even if no resource has the name yet. */
  #claimOf(channel: ChannelName): ChannelPrefix | undefined {
    const { manager } = this;
    return manager.prefixes.find(
      ({ prefix, kind }) => channel.startsWith(prefix) && manager.collection(kind).operations !== undefined,
    );
  }

  #topic(channel: ChannelName): Resource | undefined {
    const resource = this.manager.find(channel);
    return resource?.role === 'topic' ? resource : undefined;
  }

  #resourcesOf(channel: ChannelName): readonly Resource[] {
    return this.#namesOf(channel).flatMap((name) => this.manager.find(name) ?? []);
  }

  /** The real channel behind a name, and all aliases of that channel. */
  #namesOf(channel: ChannelName): readonly ChannelName[] {
    const real = this.#broker.baseOf(channel);
    const aliases = this.#broker.aliases(real).filter((one) => one.channel === real);
    return [real, ...aliases.map(({ alias }) => alias)];
  }

  #namespaceOf(channel: ChannelName): ChannelPrefix | undefined {
    return this.manager.prefixOf(channel);
  }

  /** Sentences that say how to reach the resources of this name, each with a leading space. Empty if the client sees none. */
  #namesakeAdvice(name: string): string {
    const { manager } = this;
    const namesakes = manager.kinds.flatMap((kind) => {
      const { named } = manager.collection(kind);
      if (named !== undefined) return [...named(name)];
      const prefix = manager.prefixes.find((one) => one.kind === kind)?.prefix;
      return (prefix === undefined ? undefined : manager.find((prefix + name) as ChannelName)) ?? [];
    });
    const sentences = namesakes
      .filter((one) => one.name === name && one.channel !== name && isVisible(one, this.#client))
      .map((one) =>
        one.role === 'route'
          ? ` To publish to ${labelOf(one)}, add --to exchange.`
          : ` Did you mean '${one.channel}', the ${one.type}?`,
      );
    return [...new Set(sentences)].slice(0, NAMESAKES_MAX).join('');
  }

  /** A sentence that names the nearest resource which the client may see, with a leading space. Empty if none is near. */
  #suggestion(channel: ChannelName): string {
    const namespace = this.#namespaceOf(channel) ?? this.#claimOf(channel);
    if (namespace === undefined) return this.#namesakeAdvice(channel);
    const bareName = channel.slice(namespace.prefix.length);
    let edits = Math.min(SUGGESTION_EDITS_MAX, Math.ceil(bareName.length / 2)) + 1;
    let nearest: ChannelName | undefined;
    const { manager } = this;
    for (const resource of manager.prefixes.flatMap(({ kind }) => [...manager.collection(kind).list('')])) {
      // The right name under the wrong prefix counts as one edit.
      const own =
        resource.name === bareName ? 1 : distance(channel.toLowerCase(), resource.channel.toLowerCase());
      if (own >= edits || resource.channel === channel || !isVisible(resource, this.#client)) continue;
      edits = own;
      nearest = resource.channel;
    }
    return nearest === undefined ? '' : ` Did you mean '${nearest}'?`;
  }
}
