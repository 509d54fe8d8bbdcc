import { isDeepStrictEqual } from 'node:util';
import { NATIVE_KINDS } from '../../connectors/kit/resources/resource-kinds.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import { resolvedKind, type ResolvedEndpoint } from '../../connectors/kit/resources/route-records.ts';
import { findEndpoint, isReadDirectly, sourceName, targetName, type EndpointName } from './names.ts';
import type { RouteParts } from './parts.ts';
import { ROUTE_KIND, type RouteRecord, type RoutePlace } from './records.ts';

/** The two ends of a running route. Each keeps the kind of the first resource that has had its name. */
export class ResolvedEndpoints {
  /** With the kinds, which may not be stored yet. */
  record: RouteRecord;
  /** The target did not exist at the last `followTarget`. */
  isTargetMissing = false;
  readonly #parts: RouteParts;

  constructor(parts: RouteParts, record: RouteRecord) {
    this.#parts = parts;
    this.record = record;
  }

  get source(): EndpointName {
    return sourceName(this.#parts, this.record);
  }

  get target(): EndpointName {
    return targetName(this.#parts, this.record);
  }

  /** A connector's new channel looks like a native one until the change that creates it is durable. */
  get mayBeHalfCreated(): boolean {
    const { broker, manager } = this.#parts;
    return [this.source, this.target].some(({ channel, kind }) => {
      const real = broker.resolve(channel);
      return (
        kind === undefined &&
        manager.prefixes.some(({ prefix }) => real.startsWith(prefix)) &&
        Object.values(NATIVE_KINDS).some((native) => manager.collection(native).get(real) !== undefined)
      );
    });
  }

  /** Looks both ends up. A change to any of `names` can alter the result. */
  resolve(): { readonly source: Resource | undefined; readonly names: readonly string[] } {
    const names: string[] = [];
    const source = this.#resolve('source', names);
    this.#resolve('target', names);
    return { source, names };
  }

  /** Notices a topic that appears while messages wait for it. */
  async followTarget(hasBacklog: () => Promise<boolean>): Promise<void> {
    const target = this.#resolve('target', []);
    const isNewTopic = this.isTargetMissing && target !== undefined && !isReadDirectly(this.#parts, target);
    if (isNewTopic && target.isImplicit !== true && (await hasBacklog())) this.awaitsSubscriber = true;
    this.isTargetMissing = target === undefined;
  }

  get awaitsSubscriber(): boolean {
    return this.record.resolved?.target?.awaitsSubscriber === true;
  }

  set awaitsSubscriber(awaitsSubscriber: boolean) {
    const target = this.record.resolved?.target;
    if (target !== undefined) this.#set('target', { ...target, awaitsSubscriber });
  }

  moveTo(site: RoutePlace | undefined): void {
    const { site: before, ...ends } = this.record.resolved ?? {};
    if (site !== before) this.record = { ...this.record, resolved: { ...ends, ...(site && { site }) } };
  }

  /** Stores the kinds and the site, unless the route has been edited or deleted. */
  async store(): Promise<void> {
    const { broker } = this.#parts;
    const value = this.record;
    const entry = broker.registry.get<RouteRecord>(ROUTE_KIND, value.definition.name);
    if (entry === undefined || isDeepStrictEqual(entry.value.resolved, value.resolved)) return;
    if (isSameRoute(entry.value, value))
      await broker.change([{ do: 'put', kind: ROUTE_KIND, key: entry.key, value, expected: entry.version }]);
  }

  #resolve(side: 'source' | 'target', names: string[]): Resource | undefined {
    const { broker, manager } = this.#parts;
    const { resolved } = this.record;
    const end = this[side];
    const real = broker.resolve(end.channel);
    const found = findEndpoint(this.#parts, end);
    names.push(end.channel, real, ...(found === undefined ? [] : [found.channel, found.id]));
    const kind = found?.kind ?? end.kind;
    const known = resolved?.[side];
    if (
      kind !== undefined &&
      (kind !== resolvedKind(broker, end.channel, known) || known?.isQueue === undefined)
    ) {
      const isAlias = real !== end.channel && found?.channel !== end.channel;
      const isQueue = manager.collection(kind).description.role === 'queue';
      this.#set(side, { kind, isQueue, ...(isAlias && { via: real }) });
    }
    return found;
  }

  #set(side: 'source' | 'target', end: ResolvedEndpoint): void {
    this.record = { ...this.record, resolved: { ...this.record.resolved, [side]: end } };
  }
}

/** Storing the kinds is no edit. */
export function isSameRoute(a: RouteRecord | undefined, b: RouteRecord): boolean {
  return isDeepStrictEqual({ ...a, resolved: undefined }, { ...b, resolved: undefined });
}
