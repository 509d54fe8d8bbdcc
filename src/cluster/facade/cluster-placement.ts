import { ByteReader, ByteWriter } from '../../base/bytes.js';
import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { BrokerError } from '../../core/errors.js';
import { CONTROLLER } from '../../core/ports/peer-partitions.js';
import type { NodeStream, Placement, RoutingTarget, TargetHandlers } from '../../core/ports/placement.js';
import { fromAnotherNode, type CatalogAccess } from '../catalog/catalog-access.js';
import type { Bus, Member } from '../contract.js';
import { HOLD_MS, pause } from '../held-calls.js';
import { isOlder, upgradeAdvice } from '../older-nodes.js';
import { NotHere } from '../partitions/partition.js';
import type { Links } from '../remote/links.js';
import type { ClusterBroker, OwnPartitions } from './cluster-broker.js';
import type { Routes } from './route.js';

const SERVICE = 'site';
/** Pause before an owner is asked again that could not serve a site yet. */
const AGAIN_MS = 10;
/** What the server of a stream says first. */
const [TAKEN, REFUSED] = [Uint8Array.of(1), Uint8Array.of(0)];

export interface ClusterPlacementParts {
  readonly access: CatalogAccess;
  readonly broker: ClusterBroker;
  readonly own: OwnPartitions;
  readonly routes: Routes;
  readonly links: Links;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly log: Log;
}

/** The `Placement` of a node's connectors. */
export class ClusterPlacement implements Placement {
  /** Home's connectors have begun the work that one node does for all. */
  leads = false;
  readonly #parts: ClusterPlacementParts;
  readonly #services = new Map<string, TargetHandlers>();
  readonly #watchers = new Set<() => void>();
  readonly #unserve: readonly (() => void)[];

  constructor(parts: ClusterPlacementParts) {
    this.#parts = parts;
    this.#unserve = [
      parts.links.serve(SERVICE, (body, signal) => this.#answer(body, signal)),
      parts.bus.serve(SERVICE, { stream: (_from, stream) => this.#accept(stream) }),
    ];
  }

  isHere(target: RoutingTarget): boolean {
    const { access, broker, own } = this.#parts;
    const number = access.catalog.partitionOf(target);
    if (number === CONTROLLER) return this.leads && own.get(CONTROLLER) !== undefined && access.isCurrent;
    if (target === 'home' || !access.isCurrent) return false;
    const partition =
      'queue' in target ? broker.ownerOf('queue', target.queue) : broker.ownerOf('log', target.log);
    return partition?.claim.held === true;
  }

  owns(target: RoutingTarget): boolean {
    return this.#parts.own.get(this.#parts.access.catalog.partitionOf(target)) !== undefined;
  }

  watch(seen: () => void): () => void {
    this.#watchers.add(seen);
    return () => void this.#watchers.delete(seen);
  }

  /** Tells the watchers. */
  changed(): void {
    for (const seen of [...this.#watchers]) {
      try {
        seen();
      } catch (error) {
        this.#parts.log.error('Internal error in a watcher of partition placement', { error });
      }
    }
  }

  current(): Promise<void> | undefined {
    return this.#parts.access.current();
  }

  serve(service: string, handlers: TargetHandlers): () => void {
    this.#services.set(service, handlers);
    return () => {
      if (this.#services.get(service) === handlers) this.#services.delete(service);
    };
  }

  call(
    service: string,
    target: RoutingTarget,
    body: Uint8Array,
    signal?: AbortSignal,
  ): Promise<Uint8Array | 'here'> {
    return this.#reach(target, (owner) =>
      this.#parts.links.call(owner, SERVICE, encode(service, target, body), signal),
    );
  }

  open(service: string, target: RoutingTarget): Promise<NodeStream | 'here'> {
    return this.#reach(target, async (owner) => {
      let stream: NodeStream | undefined;
      try {
        stream = await this.#parts.bus.open(owner, SERVICE);
        await stream.write(encode(service, target, new Uint8Array(0)));
        if ((await stream.read())?.[0] === TAKEN[0]) return stream;
      } catch (error) {
        this.#parts.log.debug('Failed to open a stream to a routing target', { error: String(error) });
      }
      // Nothing of the caller's was said on it.
      stream?.abort();
      throw new NotHere();
    });
  }

  close(): void {
    for (const unserve of this.#unserve) unserve();
  }

  async #reach<T>(target: RoutingTarget, ask: (owner: Member) => Promise<T>): Promise<T | 'here'> {
    const { access, routes, clock } = this.#parts;
    const until = clock.now() + HOLD_MS;
    for (;;) {
      await this.#settled(target);
      if (this.isHere(target)) return 'here';
      const owner = await routes.run(access.catalog.partitionOf(target), (_, member) =>
        Promise.resolve(member),
      );
      try {
        if (owner !== undefined) return await ask(owner);
      } catch (error) {
        if (!(error instanceof NotHere)) throw fromAnotherNode(error);
      }
      if (clock.now() >= until) throw notServed(owner);
      await pause(clock, AGAIN_MS);
    }
  }

  /** What home says of the registry, its client may ask any other node next. */
  #settled(target: RoutingTarget): Promise<unknown> | undefined {
    const { access } = this.#parts;
    return access.current() ?? (target === 'home' ? access.confirmed() : undefined);
  }

  async #answer(bytes: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const { service, target, body } = decode(bytes);
    if (target === 'home') await this.#parts.access.confirmed();
    const answer = this.isHere(target) ? this.#services.get(service)?.call?.(body, signal) : undefined;
    if (answer === undefined) throw new NotHere();
    return answer;
  }

  async #accept(stream: NodeStream): Promise<void> {
    const head = await stream.read();
    if (head === undefined) return;
    const { service, target } = decode(head);
    const handlers = this.isHere(target) ? this.#services.get(service) : undefined;
    // The handler begins in the turn in which the site is known to be here.
    await Promise.all([
      stream.write(handlers?.stream === undefined ? REFUSED : TAKEN),
      handlers?.stream?.(stream),
    ]);
  }
}

/** A leader refuses a service that it does not know in the same way as a target that it no longer leads. */
function notServed(leader: Member | undefined): BrokerError {
  const advice = leader !== undefined && isOlder(leader) ? `. ${upgradeAdvice(leader)} if this persists` : '';
  return new BrokerError('unavailable', `No node is serving this resource at the moment. Try again${advice}`);
}

function encode(service: string, target: RoutingTarget, body: Uint8Array): Uint8Array {
  const head = JSON.stringify([service, target]);
  const w = new ByteWriter(head.length + 8 + body.length);
  w.text(head);
  w.bytes(body);
  return w.buffer.subarray(0, w.length);
}

function decode(bytes: Uint8Array): { service: string; target: RoutingTarget; body: Uint8Array } {
  const r = new ByteReader(bytes);
  const [service, target] = JSON.parse(r.text()) as [string, RoutingTarget];
  return { service, target, body: bytes.subarray(r.at) };
}
