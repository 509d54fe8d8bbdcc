import { ByteReader, ByteWriter } from '../../base/bytes.js';
import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { BrokerError } from '../../core/errors.js';
import { HOME } from '../../core/ports/peer-partitions.js';
import type { NodeStream, Placement, Site, SiteHandlers } from '../../core/ports/placement.js';
import { fromAnotherNode, type CatalogAccess } from '../catalog/catalog-access.js';
import type { Bus, Member } from '../contract.js';
import { HOLD_MS, pause } from '../held-calls.js';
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
  readonly #p: ClusterPlacementParts;
  readonly #services = new Map<string, SiteHandlers>();
  readonly #watchers = new Set<() => void>();
  readonly #unserve: readonly (() => void)[];

  constructor(parts: ClusterPlacementParts) {
    this.#p = parts;
    this.#unserve = [
      parts.links.serve(SERVICE, (body, signal) => this.#answer(body, signal)),
      parts.bus.serve(SERVICE, { stream: (_from, stream) => this.#accept(stream) }),
    ];
  }

  isHere(site: Site): boolean {
    const { access, broker, own } = this.#p;
    const number = access.catalog.partitionOf(site);
    if (number === HOME) return this.leads && own.get(HOME) !== undefined && access.isCurrent;
    if (site === 'home' || !access.isCurrent) return false;
    const partition = 'queue' in site ? broker.ownerOf('queue', site.queue) : broker.ownerOf('log', site.log);
    return partition?.claim.held === true;
  }

  owns(site: Site): boolean {
    return this.#p.own.get(this.#p.access.catalog.partitionOf(site)) !== undefined;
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
        this.#p.log.error('Internal error in a watcher of partition placement', { error });
      }
    }
  }

  current(): Promise<void> | undefined {
    return this.#p.access.current();
  }

  serve(service: string, handlers: SiteHandlers): () => void {
    this.#services.set(service, handlers);
    return () => {
      if (this.#services.get(service) === handlers) this.#services.delete(service);
    };
  }

  call(service: string, site: Site, body: Uint8Array, signal?: AbortSignal): Promise<Uint8Array | 'here'> {
    return this.#reach(site, (owner) =>
      this.#p.links.call(owner, SERVICE, encode(service, site, body), signal),
    );
  }

  open(service: string, site: Site): Promise<NodeStream | 'here'> {
    return this.#reach(site, async (owner) => {
      let stream: NodeStream | undefined;
      try {
        stream = await this.#p.bus.open(owner, SERVICE);
        await stream.write(encode(service, site, new Uint8Array(0)));
        if ((await stream.read())?.[0] === TAKEN[0]) return stream;
      } catch (error) {
        this.#p.log.debug('Failed to open a stream to a routing target', { error: String(error) });
      }
      // Nothing of the caller's was said on it.
      stream?.abort();
      throw new NotHere();
    });
  }

  close(): void {
    for (const unserve of this.#unserve) unserve();
  }

  async #reach<T>(site: Site, ask: (owner: Member) => Promise<T>): Promise<T | 'here'> {
    const { access, routes, clock } = this.#p;
    const until = clock.now() + HOLD_MS;
    for (;;) {
      await this.#settled(site);
      if (this.isHere(site)) return 'here';
      const owner = await routes.run(access.catalog.partitionOf(site), (_, member) =>
        Promise.resolve(member),
      );
      try {
        if (owner !== undefined) return await ask(owner);
      } catch (error) {
        if (!(error instanceof NotHere)) throw fromAnotherNode(error);
      }
      if (clock.now() >= until)
        throw new BrokerError('unavailable', 'No node is serving this resource at the moment. Try again');
      await pause(clock, AGAIN_MS);
    }
  }

  /** What home says of the registry, its client may ask any other node next. */
  #settled(site: Site): Promise<unknown> | undefined {
    const { access } = this.#p;
    return access.current() ?? (site === 'home' ? access.confirmed() : undefined);
  }

  async #answer(bytes: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const { service, site, body } = decode(bytes);
    if (site === 'home') await this.#p.access.confirmed();
    const answer = this.isHere(site) ? this.#services.get(service)?.call?.(body, signal) : undefined;
    if (answer === undefined) throw new NotHere();
    return answer;
  }

  async #accept(stream: NodeStream): Promise<void> {
    const head = await stream.read();
    if (head === undefined) return;
    const { service, site } = decode(head);
    const handlers = this.isHere(site) ? this.#services.get(service) : undefined;
    // The handler begins in the turn in which the site is known to be here.
    await Promise.all([
      stream.write(handlers?.stream === undefined ? REFUSED : TAKEN),
      handlers?.stream?.(stream),
    ]);
  }
}

function encode(service: string, site: Site, body: Uint8Array): Uint8Array {
  const head = JSON.stringify([service, site]);
  const w = new ByteWriter(head.length + 8 + body.length);
  w.text(head);
  w.bytes(body);
  return w.buffer.subarray(0, w.length);
}

function decode(bytes: Uint8Array): { service: string; site: Site; body: Uint8Array } {
  const r = new ByteReader(bytes);
  const [service, site] = JSON.parse(r.text()) as [string, Site];
  return { service, site, body: bytes.subarray(r.at) };
}
