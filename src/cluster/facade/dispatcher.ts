import type { Clock } from '../../base/clock.js';
import type { ChannelName } from '../../core/channel-name.js';
import { CONTROLLER } from '../../core/ports/peer-partitions.js';
import type { CatalogAccess } from '../catalog/catalog-access.js';
import type { ChannelKind } from '../catalog/records.js';
import { HeldCalls } from '../held-calls.js';
import type { Partition } from '../partitions/partition.js';
import type { Call, Routes } from './route.js';

/** Which channels a call is about. */
export interface Scope {
  readonly kind: ChannelKind;
  /** Those that are missing are made first. */
  readonly creates: boolean;
}

/** The items of a batch that go the same way, with their places in it. */
export interface Part<Item, Result> {
  readonly items: readonly Item[];
  readonly places: readonly number[];
  readonly result: Promise<Result>;
}

/** A partition, or the making of a channel. */
type Destination = number | HeldCalls;

/**
 * Takes calls to the partitions of their channels. A channel that does not exist is home's, which says so; one that is being made has
 * its calls wait, in their order. The catalog must be current.
 */
export class Dispatcher {
  readonly #access: CatalogAccess;
  readonly #routes: Routes;
  readonly #clock: Clock;
  readonly #making = { queue: new Map<ChannelName, HeldCalls>(), log: new Map<ChannelName, HeldCalls>() };

  constructor(parts: { readonly access: CatalogAccess; readonly routes: Routes; readonly clock: Clock }) {
    this.#access = parts.access;
    this.#routes = parts.routes;
    this.#clock = parts.clock;
  }

  one<T>(scope: Scope, channel: ChannelName, call: Call<T>): Promise<T> {
    return this.#go(this.#destinationOf(scope, channel), scope.kind, channel, call);
  }

  /** Each part in a call of its own. Mostly there is one, with the batch itself as its items and no places. */
  parts<Item extends { readonly channel: ChannelName }, Result>(
    scope: Scope,
    batch: readonly Item[],
    call: (partition: Partition, items: readonly Item[]) => Promise<Result>,
  ): readonly Part<Item, Result>[] {
    const go = (destination: Destination, items: readonly Item[]): Promise<Result> =>
      this.#go(destination, scope.kind, items[0]?.channel, (partition) => call(partition, items));
    const only = this.#onlyDestinationOf(scope, batch);
    if (only !== undefined) return [{ items: batch, places: [], result: go(only, batch) }];
    const parts = new Map<Destination, { items: Item[]; places: number[] }>();
    batch.forEach((item, place) => {
      const destination = this.#destinationOf(scope, item.channel);
      const part = parts.get(destination) ?? { items: [], places: [] };
      parts.set(destination, part);
      part.items.push(item);
      part.places.push(place);
    });
    return [...parts].map(([destination, part]) => ({ ...part, result: go(destination, part.items) }));
  }

  /** Makes the call when those of these channels are there that were missing: in its place among the calls that wait for them. */
  whenMade<T>(
    kind: ChannelKind,
    of: readonly { readonly channel: ChannelName }[],
    call: () => Promise<T>,
  ): Promise<T> {
    const making = of
      .map(({ channel }) => this.#destinationOf({ kind, creates: true }, channel))
      .find((destination) => typeof destination !== 'number');
    return making === undefined ? call() : making.hold(() => this.whenMade(kind, of, call));
  }

  partitionOf(kind: ChannelKind, channel: ChannelName | undefined): number {
    return channel === undefined
      ? CONTROLLER
      : (this.#access.catalog.find(kind, channel)?.partition ?? CONTROLLER);
  }

  #go<T>(to: Destination, kind: ChannelKind, channel: ChannelName | undefined, call: Call<T>): Promise<T> {
    if (typeof to === 'number') return this.#routes.run(to, call);
    return to.hold(() => this.#routes.run(this.partitionOf(kind, channel), call));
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
    const making = this.#making[kind];
    const waiting = making.size === 0 ? undefined : making.get(catalog.resolve(channel));
    if (waiting !== undefined) return waiting;
    const record = catalog.find(kind, channel);
    if (record !== undefined || !creates) return record?.partition ?? CONTROLLER;
    return this.#make(kind, catalog.resolve(channel));
  }

  #make(kind: ChannelKind, channel: ChannelName): HeldCalls {
    const waiting = new HeldCalls(this.#clock, `Cannot create channel '${channel}' at the moment. Try again`);
    const making = this.#making[kind];
    making.set(channel, waiting);
    this.#access.change([{ do: `create-${kind}`, channel, ifMissing: true }]).then(
      () => {
        making.delete(channel);
        waiting.release();
      },
      (error: unknown) => {
        making.delete(channel);
        waiting.refuse(error);
      },
    );
    return waiting;
  }
}
