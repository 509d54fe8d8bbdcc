import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { CatalogAccess } from '../catalog/catalog-access.ts';
import type { ChannelKind } from '../catalog/records.ts';
import { HeldCalls, type Patience } from '../held-calls.ts';
import type { Partition } from '../partitions/partition.ts';
import type { Holdings } from './holdings.ts';
import type { Call, CallOptions, Routes } from './route.ts';
import type { CallNumber } from '../../core/call-types.ts';

const CREATE_RETRY_MS = 20;

/** The kind of channel that a call addresses, and how the call is made. */
export interface Scope extends CallOptions {
  readonly kind: ChannelKind;
  /** Whether missing channels are created first. */
  readonly creates: boolean;
}

/** The items of a batch that have the same destination, with their indexes in the batch. */
export interface Part<Item, Result> {
  readonly items: readonly Item[];
  readonly indexes: readonly number[];
  readonly result: Promise<Result>;
}

interface DispatcherParts extends Patience, Pick<Holdings, 'withoutLost'> {
  readonly access: CatalogAccess;
  readonly routes: Routes;
}

/** A partition number, or the calls that are waiting for a channel to be created. */
type Destination = number | HeldCalls;

/**
 * Routes calls to the partitions of their channels. A call for a channel that does not exist goes to the controller,
 * which reports that. Calls for a channel that is being created wait in order. The caller must ensure that the catalog
 * is current.
 */
export class Dispatcher {
  /**
   * Replaces the tokens of lost leases. Call it in each attempt of a call that ends leases, because a loss may become known
   * between two attempts.
   */
  readonly withoutLost: Holdings['withoutLost'];
  readonly #access: CatalogAccess;
  readonly #routes: Routes;
  readonly #patience: Patience;
  readonly #creating = { queue: new Map<ChannelName, HeldCalls>(), log: new Map<ChannelName, HeldCalls>() };

  constructor(parts: DispatcherParts) {
    this.withoutLost = parts.withoutLost;
    this.#access = parts.access;
    this.#routes = parts.routes;
    this.#patience = parts;
  }

  one<T>(scope: Scope, channel: ChannelName, call: Call<T>): Promise<T> {
    return this.#route(this.#destinationOf(scope, channel), scope, channel, call);
  }

  /**
   * Splits a batch by destination and makes one call for each part. Usually there is one part, whose `items` is the
   * batch itself and whose `indexes` is empty.
   */
  parts<Item extends { readonly channel: ChannelName }, Result>(
    scope: Scope,
    batch: readonly Item[],
    call: (partition: Partition, items: readonly Item[], number?: CallNumber) => Promise<Result>,
  ): readonly Part<Item, Result>[] {
    const route = (destination: Destination, items: readonly Item[]): Promise<Result> =>
      this.#route(destination, scope, items[0]?.channel, (partition, _leader, number) =>
        call(partition, items, number),
      );
    const only = this.#onlyDestinationOf(scope, batch);
    if (only !== undefined) return [{ items: batch, indexes: [], result: route(only, batch) }];
    const parts = new Map<Destination, { items: Item[]; indexes: number[] }>();
    batch.forEach((item, index) => {
      const destination = this.#destinationOf(scope, item.channel);
      const part = parts.get(destination) ?? { items: [], indexes: [] };
      parts.set(destination, part);
      part.items.push(item);
      part.indexes.push(index);
    });
    return [...parts].map(([destination, part]) => ({ ...part, result: route(destination, part.items) }));
  }

  /**
   * Creates the missing channels and then makes the call, in order with the other calls that wait for those channels.
   */
  afterCreating<T>(
    kind: ChannelKind,
    of: readonly { readonly channel: ChannelName }[],
    call: () => Promise<T>,
  ): Promise<T> {
    const creating = of
      .map(({ channel }) => this.#destinationOf({ kind, creates: true }, channel))
      .find((destination) => typeof destination !== 'number');
    return creating === undefined ? call() : creating.hold(() => this.afterCreating(kind, of, call));
  }

  partitionOf(kind: ChannelKind, channel: ChannelName | undefined): number {
    return channel === undefined
      ? CONTROLLER
      : (this.#access.catalog.find(kind, channel)?.partition ?? CONTROLLER);
  }

  #route<T>(to: Destination, scope: Scope, channel: ChannelName | undefined, call: Call<T>): Promise<T> {
    if (typeof to === 'number') return this.#routes.run(to, call, scope);
    return to.hold(() => this.#routes.run(this.partitionOf(scope.kind, channel), call, scope));
  }

  #onlyDestinationOf(
    scope: Scope,
    batch: readonly { readonly channel: ChannelName }[],
  ): Destination | undefined {
    let only: Destination | undefined;
    let last: ChannelName | undefined;
    for (const { channel } of batch) {
      if (channel === last) continue;
      last = channel;
      const destination = this.#destinationOf(scope, channel);
      if (only !== undefined && destination !== only) return undefined;
      only = destination;
    }
    return only ?? CONTROLLER;
  }

  #destinationOf({ kind, creates }: Scope, channel: ChannelName): Destination {
    const { catalog } = this.#access;
    const creating = this.#creating[kind];
    const waiting = creating.size === 0 ? undefined : creating.get(catalog.resolve(channel));
    if (waiting !== undefined) return waiting;
    const record = catalog.find(kind, channel);
    if (record !== undefined || !creates) return record?.partition ?? CONTROLLER;
    return this.#create(kind, catalog.resolve(channel));
  }

  #create(kind: ChannelKind, channel: ChannelName): HeldCalls {
    const waiting = new HeldCalls(
      this.#patience,
      `Cannot create channel '${channel}' at the moment. Try again`,
    );
    this.#creating[kind].set(channel, waiting);
    void this.#createFor(waiting, kind, channel);
    return waiting;
  }

  /**
   * Creates the channel, and then releases the waiting calls. If the outcome is unknown, it tries again for as long as calls
   * wait. Never rejects.
   */
  async #createFor(waiting: HeldCalls, kind: ChannelKind, channel: ChannelName): Promise<void> {
    try {
      await this.#access.change([{ do: `create-${kind}`, channel, ifMissing: true }]);
    } catch (error) {
      if (BrokerError.from(error).errorCode === 'outcome-unknown' && waiting.size > 0) {
        this.#patience.clock.after(CREATE_RETRY_MS, () => void this.#createFor(waiting, kind, channel));
        return;
      }
      waiting.refuse(error);
    }
    this.#creating[kind].delete(channel);
    waiting.release();
  }
}
