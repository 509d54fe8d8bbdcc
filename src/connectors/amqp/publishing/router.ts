import { CacheCopier } from '../../../base/memory/owned-bytes.ts';
import type { Origin } from '../../../core/message.ts';
import type { AccessPolicy } from '../access/access-policy.ts';
import type { Identity } from '../model/clients.ts';
import { encodeOrigin, withSections } from '../mapping/message-origin.ts';
import { type PublishProperties, readPublishProperties, keysOf } from '../mapping/publish-properties.ts';
import { isDelayed, type Exchange, type Queue } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import { type Properties, decodeProperties } from '../wire/properties.ts';
import { ReplyError } from '../wire/reply.ts';
import type { Grants, PublishGrant } from '../../../core/access/grants.ts';
import { grantPublish } from '../access/grants.ts';
import { PUBLISH_RIGHTS } from '../access/permissions.ts';
import type { Delays } from '../channel/host.ts';

/** The cached route of the last publish, because the next one is usually the same. */
interface LastRoute {
  readonly publish: PublishMethod;
  readonly version: number;
  readonly accessVersion: number;
  readonly queues: readonly Queue[];
}

interface PublishRouterHost {
  readonly grants: Grants;
  readonly vhost: Vhost;
  readonly delays: Delays;
  readonly identity: Identity;
  readonly access: AccessPolicy;
}

function originOf({ route }: PublishMethod, { bytes, bccKeys, sections }: PublishProperties): Origin {
  return withSections(encodeOrigin(route, bytes, bccKeys), sections);
}

/**
 * Parses publishes and finds their queues. Its caches compare by identity, because `CommandReader`
 * reuses objects for identical publishes.
 */
export class PublishRouter {
  readonly #host: PublishRouterHost;
  readonly #vhost: Vhost;
  readonly #copier = new CacheCopier();
  /** The exchange of the publish that was routed last; undefined for the default exchange. */
  lastExchange: Exchange | undefined;
  #grant: PublishGrant | undefined;
  #lastRoute: LastRoute | undefined;
  #lastProperties: Buffer | undefined;
  #lastRead: PublishProperties | undefined;
  #lastOrigin: Origin | undefined;
  #lastOriginOf: PublishMethod | undefined;

  constructor(host: PublishRouterHost) {
    this.#host = host;
    this.#vhost = host.vhost;
  }

  /** Stores the copies for the queues that `route` has returned. */
  get grant(): PublishGrant {
    if (this.#grant === undefined) throw new Error('Cannot store a publish that has not been routed');
    return this.#grant;
  }

  read(properties: Buffer): PublishProperties {
    if (this.#lastRead === undefined || this.#lastProperties !== properties) {
      this.#lastRead = readPublishProperties(properties);
      this.#lastProperties = properties;
      this.#lastOrigin = undefined;
    }
    return this.#lastRead;
  }

  origin(publish: PublishMethod, read: PublishProperties): Origin {
    if (read !== this.#lastRead) return originOf(publish, read);
    if (this.#lastOrigin === undefined || this.#lastOriginOf !== publish) {
      const { protocol, bytes } = originOf(publish, read);
      this.#lastOrigin = { protocol, bytes: this.#copier.copy(bytes) };
      this.#lastOriginOf = publish;
    }
    return this.#lastOrigin;
  }

  route(publish: PublishMethod, read: PublishProperties): readonly Queue[] {
    const vhost = this.#vhost;
    const last = this.#lastRoute;
    const plain = read.extraKeys.length === 0;
    const accessVersion = this.#host.access.version;
    if (
      plain &&
      last?.publish === publish &&
      last.version === vhost.version &&
      last.accessVersion === accessVersion
    )
      return last.queues;
    const keys = keysOf(publish, read);
    const exchange = this.#exchange(publish, keys);
    let usesProperties = false as boolean;
    const properties = (): Properties => {
      usesProperties = true;
      return decodeProperties(read.bytes);
    };
    const queues = vhost.route(exchange, keys, properties);
    this.lastExchange = exchange;
    this.#lastRoute =
      plain && !usesProperties ? { publish, version: vhost.version, accessVersion, queues } : undefined;
    return queues;
  }

  /** The queues that a publish, whose rights were checked by `route`, reaches now. */
  routeAgain(publish: PublishMethod, read: PublishProperties): readonly Queue[] {
    const properties = (): Properties => decodeProperties(read.bytes);
    return this.#vhost.routeByName(publish.args.exchange, keysOf(publish, read), properties);
  }

  /** The queue in which a publish with a delay waits, if it passes a delayed exchange and has no queue yet. `routed` are its queues. */
  delayQueue(
    publish: PublishMethod,
    read: PublishProperties,
    routed: readonly Queue[],
  ): readonly Queue[] | undefined {
    const exchange = this.#vhost.exchanges.get(publish.args.exchange);
    const isReturned = publish.args.mandatory && (publish.isTranslated !== true || publish.isKept === true);
    if (routed.length > 0 || exchange === undefined || isReturned) return undefined;
    const waits =
      isDelayed(exchange) ||
      this.#vhost
        .exchangesVisited(exchange, keysOf(publish, read), () => decodeProperties(read.bytes))
        .some(isDelayed);
    return waits ? this.#host.delays.queuesOf(this.#vhost) : undefined;
  }

  #exchange(publish: PublishMethod, keys: readonly string[]): Exchange | undefined {
    const { exchange: name, immediate } = publish.args;
    if (immediate) throw new ReplyError(540, 'immediate=true');
    const vhost = this.#vhost;
    this.#grant = grantPublish(this.#host, name, keys);
    if (name === '') return undefined;
    const exchange = vhost.exchanges.get(name);
    if (exchange === undefined) throw new ReplyError(404, `no exchange '${name}' in vhost '${vhost.name}'`);
    for (const key of keys) PUBLISH_RIGHTS.each.topic(this.#host, 'write', exchange, key);
    if (exchange.internal) {
      throw new ReplyError(403, `cannot publish to internal exchange '${name}' in vhost '${vhost.name}'`);
    }
    return exchange;
  }
}
