import { plainWriter } from '../../connectors/kit/portable/writer.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import { BrokerError } from '../../core/errors.ts';
import { routingOf } from '../resources/view.ts';
import type { Fitting } from './fit.ts';
import { fillKey, usesKey } from './key-template.ts';
import { clientOf, isReadDirectly, requireEndpoint, requirementOf } from './names.ts';
import type { RouteParts } from './parts.ts';
import { routeLabel } from './records.ts';
import type { ResolvedEndpoints } from './resolved-endpoints.ts';

/** A target during one batch. */
export interface OpenTarget extends Fitting {
  readonly resource: Resource;
  /** The resource for a message with this key. Throws `invalid-argument` if the key makes no name that the route may write to. */
  resourceFor(key: Uint8Array | undefined): Resource;
}

/** A route's target. The resource may come and go while the route runs. */
export class LocalTarget {
  readonly #parts: RouteParts;
  readonly ends: ResolvedEndpoints;
  readonly #isSource: (resource: Resource) => boolean;

  /** `isSource` says whether any route reads a resource. */
  constructor(parts: RouteParts, ends: ResolvedEndpoints, isSource: (resource: Resource) => boolean) {
    this.#parts = parts;
    this.ends = ends;
    this.#isSource = isSource;
  }

  /** Throws a BrokerError that says why the target takes nothing now. */
  require(): Resource {
    const parts = this.#parts;
    const resource = requireEndpoint(parts, this.ends.record, this.ends.target);
    parts.manager.publisherOf(clientOf(parts, this.ends.record), resource);
    return resource;
  }

  async open(): Promise<OpenTarget> {
    const { manager, ids } = this.#parts;
    const { record } = this.ends;
    const resource = this.require();
    const client = clientOf(this.#parts, record);
    const request = { client, senderId: routeLabel(record).replace(' ', ':'), resource };
    const collection = manager.collection(resource.kind);
    const writer = await collection.routeEndpoint?.writer?.(request).catch((caught: unknown) => {
      throw manager.brokerErrorOf(resource.kind, caught);
    });
    const isTemplate = resource.isImplicit === true && usesKey(resource.id);
    return {
      resource,
      definition: record.definition,
      writer: writer ?? plainWriter(request, ids),
      showsHops: this.#mayReachRoute(resource),
      resourceFor(key) {
        if (!isTemplate) return resource;
        if (key === undefined)
          throw new BrokerError('invalid-argument', 'The message has no key for the name.');
        const name = fillKey(resource.id, key);
        const named = collection.get(name);
        if (named !== undefined && client.may(requirementOf(named, 'write'))) return named;
        const problem = named === undefined ? 'is not valid' : "the route's owner may not write to";
        throw new BrokerError(
          'invalid-argument',
          `The message's key makes a name that ${problem}: '${name}'.`,
        );
      },
    };
  }

  /** False only if that is certain. */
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
}
