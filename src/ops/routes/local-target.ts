import { isNativeKind } from '../../connectors/kit/resources/resource-kinds.js';
import type {
  PublishRequest,
  PublishResult,
  Resource,
  TopicMessage,
} from '../../connectors/kit/resources/resources.js';
import { BrokerError } from '../../core/errors.js';
import { routingOf } from '../resources/view.js';
import { admit } from './admission.js';
import type { OpenTarget, RouteMessage, RouteTarget } from './ends.js';
import { isReadDirectly } from './local-source.js';
import { CARRIED } from './message.js';
import { clientOf, requireEnd, targetName } from './names.js';
import type { RouteParts } from './parts.js';
import { routeLabel, type RouteRecord } from './records.js';

/** A target in this broker, which is published to as a client of its protocol would. */
export class LocalTarget implements RouteTarget {
  readonly #parts: RouteParts;
  readonly #record: RouteRecord;
  readonly #isSource: (resource: Resource) => boolean;

  /** `isSource` says whether any route reads a resource. */
  constructor(parts: RouteParts, record: RouteRecord, isSource: (resource: Resource) => boolean) {
    this.#parts = parts;
    this.#record = record;
    this.#isSource = isSource;
  }

  async open(): Promise<OpenTarget> {
    const [parts, record] = [this.#parts, this.#record];
    const { broker, manager } = parts;
    const resource = requireEnd(parts, record, targetName(record.definition));
    const client = clientOf(parts, record);
    manager.publisherOf(client, resource);
    const countsHops = this.#mayReachRoute(resource);
    const request = { client, senderId: routeLabel(record).replace(' ', ':'), resource };
    const target = broker.resolve(resource.channel);
    const requestFor = (given: readonly RouteMessage[]): PublishRequest => ({
      ...request,
      messages: given.map((message) => this.#topicMessageOf(message, resource, countsHops)),
    });
    return {
      place: { target, targetKind: resource.usesLog ? 'log' : undefined },
      admit: async (given) => {
        const isTarget = resource.role === 'queue';
        const queues = isTarget
          ? given.map(() => [target])
          : await manager.collection(resource.kind).routeEnd?.queuesReached?.(requestFor(given));
        return admit(broker, target, given, { queues: queues ?? [], isTarget });
      },
      publish: async (given) => {
        const published = manager.publish(requestFor(given));
        return classified(
          await published.catch((error: unknown) => ({ ids: [], error: BrokerError.from(error) })),
        );
      },
    };
  }

  /** False only if that is certain, because a loop would otherwise never end. */
  #mayReachRoute(target: Resource): boolean {
    const { manager } = this.#parts;
    const reached = new Map([[`${target.kind} ${target.id}`, target]]);
    for (const resource of reached.values()) {
      if (!isReadDirectly(this.#parts, resource) || this.#isSource(resource)) return true;
      for (const { relation, kind, id } of routingOf(resource).links) {
        const next = relation === 'source' ? undefined : manager.collection(kind).get(id);
        if (next !== undefined) reached.set(`${kind} ${id}`, next);
      }
    }
    return false;
  }

  #topicMessageOf(message: RouteMessage, target: Resource, countsHops: boolean): TopicMessage {
    const { manager } = this.#parts;
    const { definition } = this.#record;
    const { routeEnd } = manager.collection(target.kind);
    const { body, moveId, metadata } = message;
    const own =
      message.own && manager.haveOneConnector(message.own.kind, target.kind) ? message.own : undefined;
    const tags = new Map(message.attributes);
    const key =
      definition.key || (message.key ?? (routeEnd?.needsKey?.(target) ? definition.name : undefined));
    const keyFields = key === undefined ? undefined : routeEnd?.withKey?.(key, target);
    if (key !== undefined && (keyFields === undefined || (keyFields.groupId ?? key) !== key))
      tags.set(CARRIED.key, key);
    if (countsHops) tags.set(CARRIED.hops, String(message.hops + 1));
    const takesMetadata = isNativeKind(target.kind);
    if (metadata !== '' && !takesMetadata) tags.set(CARRIED.metadata, metadata);
    return {
      body,
      tags,
      moveId,
      ...(takesMetadata && { metadata }),
      ...keyFields,
      saved: own?.saved,
      // They have the key's exact bytes.
      ...(own?.properties !== undefined && !definition.key && { properties: own.properties }),
    };
  }
}

/** The core has the kind `limit` both for a full queue, which is worth waiting for, and for a message that is too large. */
function classified(result: PublishResult): PublishResult {
  const { ids, error } = result;
  if (error?.kind !== 'limit' || !error.message.includes('Message is too large')) return result;
  return { ids, error: new BrokerError('invalid-argument', error.message, { cause: error }) };
}
