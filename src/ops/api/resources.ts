import { distance } from 'fastest-levenshtein';
import type { PublishToTopic, Resource, ResourceDirectory } from '../../connectors/kit/resources.js';
import type { Client } from '../../core/access/gatekeeper.js';
import type { Broker } from '../../core/broker-api.js';
import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';

/** A name is suggested when it is at most this many edits away, and the edits change at most half of what follows the prefix. */
const SUGGESTION_EDITS_MAX = 3;

export interface ResourceSource {
  /** The broker without access checks. It is only used to look up names. */
  readonly broker: Broker;
  readonly directories: () => Promise<readonly ResourceDirectory[]>;
}

export interface Topic extends Resource {
  readonly publish: PublishToTopic | undefined;
}

/** How messages name a resource: `SQS queue 'orders'`. */
export function labelOf({ type, name }: Resource): string {
  return `${type} '${name}'`;
}

/** Adds the `warnings` field to a response if there are any. */
export function withWarnings<T>(
  json: T,
  warnings: readonly string[],
): T & { readonly warnings?: readonly string[] } {
  return { ...json, ...(warnings.length > 0 && { warnings }) };
}

/** The connectors' resources behind channel names, for one request. */
export class Resources {
  readonly #broker: Broker;
  readonly #directories: readonly ResourceDirectory[];
  readonly #client: Client;

  private constructor(broker: Broker, directories: readonly ResourceDirectory[], client: Client) {
    this.#broker = broker;
    this.#directories = directories;
    this.#client = client;
  }

  /** Without a source, no name belongs to a connector. */
  static async open(source: ResourceSource | undefined, client: Client): Promise<Resources> {
    const broker = source?.broker ?? client.broker;
    const directories = (await source?.directories()) ?? [];
    // In a cluster, a topic may just have been created through another node.
    await broker.refresh([]);
    return new Resources(broker, directories, client);
  }

  /** The topic that a send to this name publishes to, if there is one. */
  topicOf(channel: ChannelName): Topic | undefined {
    const real = this.#broker.resolve(channel);
    const named = this.#topic(channel) ?? this.#topic(real);
    if (named !== undefined || this.#broker.queueStats(real) !== undefined) return named;
    // A topic's own name may be an alias of this log.
    return this.#namesOf(channel)
      .map((name) => this.#topic(name))
      .find((topic) => topic?.usesLog === true);
  }

  /** The resource that depends on this queue, under any of the queue's names. */
  ownerOf(channel: ChannelName): Resource | undefined {
    return this.#resourcesOf(channel).find(({ queueDeletion }) => queueDeletion !== undefined);
  }

  /** Warnings for a message that was stored in the queue or log of this name although no connector will deliver it. */
  warningsFor(channel: ChannelName, kind: 'queue' | 'log'): readonly string[] {
    const resources = this.#resourcesOf(channel);
    if (resources.some(({ role, usesLog }) => (kind === 'log' ? usesLog : role === 'queue'))) return [];
    const real = this.#broker.baseOf(channel);
    const stored = `Messages were stored in the plain ${kind} '${real}'`;
    const [other] = resources;
    if (other?.role === 'internal' && kind === 'queue')
      return [`'${real}' is used internally by ${labelOf(other)}. Do not send messages to it.`];
    if (other !== undefined) return [`'${real}' is not the ${kind} of ${labelOf(other)}. ${stored}.`];
    const namespace = this.#namespaceOf(real);
    if (namespace === undefined) return [];
    return [`No ${namespace.type} exists for this name. ${stored}.${this.#suggestion(real)}`];
  }

  /** The error for a queue that does not exist, with what the user may have meant. */
  queueNotFound(channel: ChannelName): BrokerError {
    const topic = this.topicOf(channel);
    const text =
      topic !== undefined && this.#isVisible(topic)
        ? `'${channel}' is ${labelOf(topic)}, not a queue.`
        : `Queue '${channel}' does not exist.${this.#suggestion(channel)}`;
    return new BrokerError('not-found', text);
  }

  #topic(channel: ChannelName): Topic | undefined {
    for (const directory of this.#directories) {
      const resource = directory.find(channel);
      if (resource?.role === 'topic') return { ...resource, publish: directory.publish };
    }
    return undefined;
  }

  #resourcesOf(channel: ChannelName): readonly Resource[] {
    return this.#namesOf(channel).flatMap((name) => this.#directories.flatMap((one) => one.find(name) ?? []));
  }

  /** The real channel behind a name, and all aliases of that channel. */
  #namesOf(channel: ChannelName): readonly ChannelName[] {
    const real = this.#broker.baseOf(channel);
    const aliases = this.#broker.aliases(real).filter((one) => one.channel === real);
    return [real, ...aliases.map(({ alias }) => alias)];
  }

  #namespaceOf(channel: ChannelName): ReturnType<ResourceDirectory['namespaceOf']> {
    return this.#directories.map((one) => one.namespaceOf(channel)).find((found) => found !== undefined);
  }

  /** A sentence that names the nearest resource which the client may see, with a leading space. Empty if none is near. */
  #suggestion(channel: ChannelName): string {
    const namespace = this.#namespaceOf(channel);
    if (namespace === undefined) return '';
    const bareName = channel.slice(namespace.prefix.length);
    let edits = Math.min(SUGGESTION_EDITS_MAX, Math.ceil(bareName.length / 2)) + 1;
    let nearest: ChannelName | undefined;
    for (const resource of this.#directories.flatMap((one) => one.list())) {
      // The right name under the wrong prefix counts as one edit.
      const own =
        resource.name === bareName ? 1 : distance(channel.toLowerCase(), resource.channel.toLowerCase());
      if (own >= edits || resource.channel === channel || !this.#isVisible(resource)) continue;
      edits = own;
      nearest = resource.channel;
    }
    return nearest === undefined ? '' : ` Did you mean '${nearest}'?`;
  }

  #isVisible({ channel, usesLog }: Resource): boolean {
    return this.#client.sees(usesLog ? 'log' : 'queue', channel);
  }
}
