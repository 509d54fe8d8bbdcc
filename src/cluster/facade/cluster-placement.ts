import { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import {
  ON_CONTROLLER,
  type NodeStream,
  type Placement,
  type RoutingTarget,
  type TargetHandlers,
} from '../../core/ports/placement.ts';
import type { CatalogAccess } from '../catalog/catalog-access.ts';
import type { Bus, Member } from '../contract.ts';
import { pause, waitLeftMs, type Patience } from '../held-calls.ts';
import { NotHere } from '../partitions/partition.ts';
import type { Links } from '../remote/links.ts';
import type { ClusterBroker } from './cluster-broker.ts';
import type { Routes } from './route.ts';
import type { IdSource } from '../../base/ids.ts';
import { MOVE_KIND } from '../keyed/keys.ts';
import { PartitionStores } from '../keyed/partition-stores.ts';
import type { DeletionHolds } from '../../core/ports/deletion-holds.ts';
import { clusterHolds, type ClusterHoldsParts } from './cluster-holds.ts';
import type { PartitionStore } from '../../core/ports/partition-state.ts';
import type { HolderChecks } from '../holder-checks.ts';
import { UnwantedAnswers } from './unwanted-answers.ts';
import type { LeaseCalls } from '../../core/ports/lease-calls.ts';

const SERVICE = 'site';
/** Pause before a leader that could not serve a routing target yet is asked again. */
const RETRY_MS = 10;
/** The first byte that the serving node writes on a stream. */
const [ACCEPTED, REFUSED] = [Uint8Array.of(1), Uint8Array.of(0)];

export interface ClusterPlacementParts extends ClusterHoldsParts, Patience {
  readonly access: CatalogAccess;
  readonly broker: ClusterBroker;
  readonly routes: Routes;
  readonly links: Links;
  readonly holders: HolderChecks;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
}

/** Tells a node's connectors where a routing target is served, and forwards their calls and streams to that node. */
export class ClusterPlacement implements Placement {
  /** Whether this node's connectors have started the work that only the controller's leader does. */
  leads = false;
  readonly node: string;
  readonly isPartitioned = true;
  readonly state: PartitionStores;
  readonly holds: DeletionHolds;
  readonly leaseCalls: LeaseCalls;
  readonly #parts: ClusterPlacementParts;
  readonly #services = new Map<string, TargetHandlers>();
  readonly #watchers = new Set<() => void>();
  readonly #unwanted: UnwantedAnswers;
  readonly #unserve: readonly (() => void)[];

  constructor(parts: ClusterPlacementParts) {
    this.#parts = parts;
    this.node = parts.coordinator.self.id;
    this.state = new PartitionStores({ ...parts, watch: (seen) => this.watch(seen) });
    this.leaseCalls = parts.broker.arrived;
    this.holds = clusterHolds(this, parts);
    this.#unwanted = new UnwantedAnswers(parts);
    this.#unserve = [
      this.#unwanted.close,
      parts.access.catalog.registry.watch(MOVE_KIND, () => this.changed()),
      parts.links.serve(SERVICE, (body, signal, from) => this.#answer(body, signal, from)),
      parts.bus.serve(SERVICE, { stream: (from, stream) => this.#accept(from, stream) }),
    ];
  }

  progressStore(source: RoutingTarget): PartitionStore | undefined {
    const partition = this.partitionOf(source);
    return partition === CONTROLLER ? undefined : this.state.storeOf(partition);
  }

  partitionOf(target: RoutingTarget): number {
    return this.#parts.access.catalog.partitionOf(target);
  }

  isHere(target: RoutingTarget): boolean {
    const { access, broker, own } = this.#parts;
    const number = access.catalog.partitionOf(target);
    if (number === CONTROLLER) return this.leads && own.get(CONTROLLER) !== undefined && access.isCurrent;
    if (target === ON_CONTROLLER || !access.isCurrent) return false;
    if ('key' in target || 'partition' in target) return own.get(number)?.leadership.held === true;
    const partition =
      'queue' in target
        ? broker.ledPartitionOf('queue', target.queue)
        : broker.ledPartitionOf('log', target.log);
    return partition?.leadership.held === true;
  }

  owns(target: RoutingTarget): boolean {
    return this.#parts.own.get(this.#parts.access.catalog.partitionOf(target)) !== undefined;
  }

  watch(seen: () => void): () => void {
    this.#watchers.add(seen);
    return () => void this.#watchers.delete(seen);
  }

  /** Notifies the watchers that the placement has changed. */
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

  confirmed(key?: string): Promise<void> | undefined {
    return this.#parts.access.unconfirmed.confirmed(key);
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
    body: Uint8Array | (() => Uint8Array),
    signal?: AbortSignal,
  ): Promise<Uint8Array | 'here'> {
    return this.#forward(
      target,
      (leader) => {
        const send = (number?: number): Promise<Uint8Array> => {
          const head = { service, target: this.#sent(target), number };
          return this.#parts.links.call(
            leader,
            SERVICE,
            encode(head, typeof body === 'function' ? body() : body),
            signal,
          );
        };
        return signal === undefined ? send() : this.#unwanted.call(leader, signal, send);
      },
      signal,
    );
  }

  open(service: string, target: RoutingTarget): Promise<NodeStream | 'here'> {
    return this.#forward(target, async (leader) => {
      let stream: NodeStream | undefined;
      try {
        stream = await this.#parts.bus.open(leader, SERVICE);
        await stream.write(encode({ service, target: this.#sent(target) }, new Uint8Array(0)));
        if ((await stream.read())?.[0] === ACCEPTED[0]) return Object.assign(stream, { leader: leader.id });
      } catch (error) {
        this.#parts.log.debug('Failed to open a stream to a routing target', { error: String(error) });
      }
      // None of the caller's data was sent on the stream, so it is safe to try again.
      stream?.abort();
      throw new NotHere();
    });
  }

  close(): void {
    for (const unserve of this.#unserve) unserve();
  }

  /**
   * Returns the target to send to the leader. A key or partition number that means the controller is sent as
   * `ON_CONTROLLER`, because only for that target does the controller wait until its catalog is confirmed.
   */
  #sent(target: RoutingTarget): RoutingTarget {
    if (target === ON_CONTROLLER || 'queue' in target || 'log' in target) return target;
    return this.partitionOf(target) === CONTROLLER ? ON_CONTROLLER : target;
  }

  async #forward<T>(
    target: RoutingTarget,
    ask: (leader: Member) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T | 'here'> {
    const { access, routes, clock } = this.#parts;
    const since = clock.now();
    const leftMs = (): number => waitLeftMs(this.#parts, clock.now() - since);
    for (;;) {
      await this.#awaitCatalog(target, signal);
      if (this.isHere(target)) return 'here';
      if (signal?.aborted === true && !access.isCurrent) break;
      const leader = await routes.run(
        access.catalog.partitionOf(target),
        (_, member) => Promise.resolve(member),
        { waitMs: leftMs(), signal },
      );
      try {
        if (leader !== undefined) return await ask(leader);
      } catch (error) {
        if (!(error instanceof NotHere)) throw error;
      }
      if (leftMs() <= 0 || signal?.aborted === true) break;
      await pause(clock, RETRY_MS);
    }
    throw new BrokerError('unavailable', 'No node is serving this resource at the moment. Try again');
  }

  /**
   * Waits until the catalog is current. For the controller it also waits until the followers have confirmed the
   * catalog, because the client may ask any other node about the same definitions next.
   */
  #awaitCatalog(target: RoutingTarget, signal?: AbortSignal): Promise<unknown> | undefined {
    const { access } = this.#parts;
    const confirmed = (): Promise<unknown> | undefined =>
      target === ON_CONTROLLER ? access.confirmed() : undefined;
    return access.current(signal)?.then(confirmed) ?? confirmed();
  }

  async #answer(bytes: Uint8Array, signal: AbortSignal, from: Member): Promise<Uint8Array> {
    const { service, target, number, body } = decode(bytes);
    if (target === ON_CONTROLLER) await this.#parts.access.confirmed();
    const handlers = this.isHere(target) ? this.#services.get(service) : undefined;
    if (handlers?.call === undefined) throw new NotHere();
    const answer = await handlers.call(body, signal, this.#unwanted.holderOf(from, number));
    await this.#deliveriesStored(handlers, target);
    return answer;
  }

  /**
   * Waits until the leases of the handler's deliveries are stored. Never rejects, so the messages are delivered even after a
   * failure: the next leader may have the leases after all, and a withheld message would be stuck until its lease ended.
   */
  #deliveriesStored(handlers: TargetHandlers, target: RoutingTarget): Promise<void> | undefined {
    if (handlers.deliversMessages !== true || target === ON_CONTROLLER || !('queue' in target))
      return undefined;
    const partition = this.#parts.own.get(this.partitionOf(target));
    return partition?.confirm([]).catch(() => undefined);
  }

  async #accept(from: Member, stream: NodeStream): Promise<void> {
    const head = await stream.read();
    if (head === undefined) return;
    const { service, target } = decode(head);
    const handlers = this.isHere(target) ? this.#services.get(service) : undefined;
    // The handler starts in the same tick as the check that the target is served here.
    await Promise.all([
      stream.write(handlers?.stream === undefined ? REFUSED : ACCEPTED),
      handlers?.stream?.(
        {
          write: (chunk) =>
            this.#deliveriesStored(handlers, target)?.then(() => stream.write(chunk)) ?? stream.write(chunk),
          read: () => stream.read(),
          end: () => stream.end(),
          abort: () => stream.abort(),
        },
        this.#parts.holders.of(from.id),
      ),
    ]);
  }
}

interface Head {
  readonly service: string;
  readonly target: RoutingTarget;
  /** See `UnwantedAnswers`. */
  readonly number?: number | undefined;
}

function encode({ service, target, number }: Head, body: Uint8Array): Uint8Array {
  const head = JSON.stringify(number === undefined ? [service, target] : [service, target, number]);
  const w = new ByteWriter(head.length + 8 + body.length);
  w.text(head);
  w.bytes(body);
  return w.buffer.subarray(0, w.length);
}

function decode(bytes: Uint8Array): Head & { readonly body: Uint8Array } {
  const r = new ByteReader(bytes);
  const [service, target, number] = JSON.parse(r.text()) as [string, RoutingTarget, number?];
  return { service, target, number, body: bytes.subarray(r.at) };
}
