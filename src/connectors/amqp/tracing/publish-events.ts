import type { Clock } from '../../../base/clock.ts';
import { clientFor } from '../access/access-policy.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Provenance } from '../../../core/message.ts';
import type { DropEvent, MessageEvent, MissedRoutes } from '../../../core/ports/observer.ts';
import { newEvent } from '../../../core/ports/observer.ts';
import { channelOf } from '../mapping/queue-channel.ts';
import { REPLY_QUEUE } from '../topology/direct-replies.ts';
import { headersOf, PublishContent } from '../mapping/event-view.ts';
import { type PublishProperties, keysOf } from '../mapping/publish-properties.ts';
import { routingTypeOf, type Exchange, type Queue } from '../model/types.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import { decodeProperties } from '../wire/properties.ts';
import { addresseeOf, knownNames, type RefusalHost } from './refused-publishes.ts';
import { missedBindings } from './missed-bindings.ts';

/** The maximum number of characters of a message's headers that are quoted in a drop reason. */
const HEADERS_CHARS_MAX = 500;

interface Host extends RefusalHost {
  readonly clock: Clock;
  readonly ids: IdSource;
}

/** One parsed publish. */
export interface Published {
  readonly publish: PublishMethod;
  readonly read: PublishProperties;
  readonly body: Buffer;
  /** Set only while message events are observed. */
  readonly observed: Observed | undefined;
  /** See `Delays.metadataFor`. */
  readonly metadata?: string | undefined;
}

/** What took a publish: queues or the consumer of a direct reply. Otherwise, why it is dropped. */
export type Reached = 'queues' | 'requester' | 'unrouted' | 'inactive-subscriber' | 'slow-subscriber';

/** A reason, with the exchanges that it names. */
interface Explanation {
  readonly reason: string;
  readonly mentions?: readonly string[];
}

/** What the copies of an observed publish share. */
interface Observed {
  /** The message-id property, or else a generated id that consumers do not see. */
  readonly id: string;
  /** Undefined for a publish through the default exchange to one queue, which the core reports as sent to that queue. */
  readonly provenance: Provenance | undefined;
  readonly missed?: MissedRoutes | undefined;
}

/** Reports the publishes of one connection. The core reports what becomes of their copies. */
export class PublishEvents {
  readonly #host: Host;
  /**
   * Caches the last exchange's channel, because consecutive publishes mostly use the same exchange.
   */
  #last: { readonly name: string; readonly source: ChannelName } | undefined;
  /** Caches the last suggestion, because a publisher repeats its mistake. */
  #meant:
    | { readonly routingKey: string; readonly version: number; readonly queue: ChannelName | undefined }
    | undefined;
  /** The router gives the same list of queues for as long as publishes take the same way. */
  #routed: { readonly queues: readonly Queue[]; readonly missed: MissedRoutes | undefined } | undefined;

  constructor(host: Host) {
    this.#host = host;
  }

  observe(publish: PublishMethod, read: PublishProperties, queues: readonly Queue[]): Observed {
    const { args } = publish;
    const { messageId = '' } = read;
    const id = messageId === '' ? this.#host.ids.uuid() : messageId;
    if (args.exchange === '' && queues.length === 1 && queues[0]?.type !== 'stream')
      return { id, provenance: undefined };
    const name = addresseeOf(args);
    if (this.#last?.name !== name) {
      const { topology, vhost } = this.#host;
      this.#last = { name, source: channelOf(topology.mapping, vhost.name, name) };
    }
    if (this.#routed?.queues !== queues)
      this.#routed = {
        queues,
        missed: missedBindings(this.#host, { publish, read, queues }, this.#routed?.missed),
      };
    return {
      id,
      missed: this.#routed.missed,
      provenance: { source: this.#last.source, publication: this.#host.events.nextPublication() },
    };
  }

  /** Call it for every publish that is observed or reaches no queue. */
  report(published: Published, reached: Reached): void {
    const { events } = this.#host;
    const event = this.#reportPublished(published);
    if (reached === 'queues') return;
    const shared = event && {
      at: event.at,
      resource: event.resource,
      messageId: event.messageId,
      publication: event.publication,
    };
    if (reached === 'requester') {
      if (shared) events.report({ ...shared, event: 'delivered', attempt: 1, content: event.content });
      return;
    }
    const { publish } = published;
    const isReturned = publish.args.mandatory && reached !== 'inactive-subscriber';
    const describe = (): DropEvent | undefined => {
      const { reason: why, mentions } =
        reached === 'slow-subscriber'
          ? { reason: 'the requester of this direct reply does not read', mentions: undefined }
          : this.#whyUnroutable(published);
      const reason =
        isReturned && (publish.isTranslated !== true || publish.isKept === true)
          ? `${why}; returned to the publisher (mandatory)`
          : why;
      return shared && { ...shared, reason, mentions, suggestion: this.#queueMeant(publish) };
    };
    if (isReturned && publish.isKept === true) {
      const refusal = shared && describe();
      if (refusal) events.report({ ...refusal, event: 'refused' });
    } else events.drop(reached, describe);
  }

  #reportPublished(published: Published): MessageEvent | undefined {
    const { read, body, observed } = published;
    const resource = observed?.provenance?.source;
    if (observed === undefined || resource === undefined) return undefined;
    const { events, clock, identity } = this.#host;
    const event = newEvent('published', clock.now(), resource, observed.id);
    event.client = identity.user;
    event.publication = observed.provenance?.publication;
    event.content = () => new PublishContent(published.publish.route, read.bytes, body);
    event.missed = observed.missed;
    if (observed.missed !== undefined) event.routingKey = published.publish.args.routingKey;
    events.emit(event);
    return event;
  }

  /** For a publish through the default exchange that reached no queue. */
  #queueMeant({ args }: PublishMethod): ChannelName | undefined {
    const { clients, identity, vhost } = this.#host;
    const { exchange, routingKey } = args;
    if (exchange !== '' || routingKey.startsWith(REPLY_QUEUE)) return undefined;
    if (this.#meant?.routingKey !== routingKey || this.#meant.version !== vhost.version) {
      const queue = clientFor(clients, identity).suggest(knownNames(this.#host, args));
      this.#meant = { routingKey, version: vhost.version, queue };
    }
    return this.#meant.queue;
  }

  #whyUnroutable({ publish, read }: Published): Explanation {
    const { vhost } = this.#host;
    const keys = keysOf(publish, read);
    const quoted = keys.map((key) => `'${key}'`).join(' or ');
    const exchange = vhost.exchanges.get(publish.args.exchange);
    if (exchange === undefined)
      return {
        reason: publish.args.routingKey.startsWith(REPLY_QUEUE)
          ? 'the requester of this direct reply is gone'
          : `the default exchange has no queue named ${quoted}`,
      };
    const noMatch = (one: Exchange): string => {
      const headers = (): string =>
        JSON.stringify(Object.fromEntries(headersOf(read.bytes))).slice(0, HEADERS_CHARS_MAX);
      const subject = routingTypeOf(one) === 'headers' ? `headers ${headers()}` : `key ${quoted}`;
      return `no binding of exchange '${one.name}' matches ${subject}`;
    };
    const [, next, ...further] = vhost.exchangesVisited(exchange, keys, () => decodeProperties(read.bytes));
    const { name, alternate } = exchange;
    if (next !== undefined && next.name !== alternate) {
      const last = further.at(-1) ?? next;
      return {
        reason: `${noMatch(last)} (routed there from exchange '${name}')`,
        mentions: [last.name, name],
      };
    }
    if (alternate === undefined) return { reason: noMatch(exchange), mentions: [name] };
    const result = next === undefined ? 'does not exist' : 'routed it to no queue';
    return {
      reason: `${noMatch(exchange)}, and its alternate exchange '${alternate}' ${result}`,
      mentions: [name, alternate],
    };
  }
}
