import { nextTurn } from '../../../src/base/turn.js';
import { CatalogAccess } from '../../../src/cluster/catalog/catalog-access.js';
import { CatalogFollowers } from '../../../src/cluster/catalog/catalog-followers.js';
import { ClusterBroker } from '../../../src/cluster/facade/cluster-broker.js';
import { Routes, type Call } from '../../../src/cluster/facade/route.js';
import { ClusterNode } from '../../../src/cluster/node.js';
import { OwnPartition } from '../../../src/cluster/partitions/own-partition.js';
import { NotHere } from '../../../src/cluster/partitions/partition.js';
import { Addresses } from '../../../src/core/outbox/addresses.js';
import { RecordType } from '../../../src/core/records/records.js';
import { ENTRY_HEADER_BYTES } from '../../../src/core/ports/journal.js';

/** The world takes a step in each. */
const TURNS_LATER = 20;

type Undo = () => void;

/** Replaces a method of all objects of a class. */
function patch<T, K extends keyof T>(
  { prototype }: { prototype: T },
  key: K,
  replace: (real: T[K]) => T[K],
): Undo {
  const real = prototype[key];
  prototype[key] = replace(real);
  return () => (prototype[key] = real);
}

/** Mistakes that are planted from outside, to show that the simulation would find them. Each returns how it is taken out again. */
export const BUGS = {
  'a letter is acknowledged before its target has it durably': () =>
    patch(
      OwnPartition,
      'acceptOutboxMessages',
      (real) =>
        function (this: OwnPartition, letters) {
          real.call(this, letters).catch(() => undefined);
          return Promise.resolve();
        },
    ),

  'the mark is not in the entry of its letters': () =>
    patch(
      ClusterNode,
      'open',
      (real) =>
        function (this: ClusterNode, request) {
          const { journal } = request;
          const append = journal.append.bind(journal);
          // With another log's number, a replay passes over it.
          const at = ENTRY_HEADER_BYTES;
          journal.append = (bytes, forced) =>
            append(
              bytes[at] === RecordType.cursor ? Buffer.from(bytes).fill(0, at + 1, at + 5) : bytes,
              forced,
            );
          return real.call(this, request);
        },
    ),

  'a change is confirmed before the mirrors have it': () =>
    patch(CatalogFollowers, 'confirmed', () => () => undefined),

  'a new owner aligns its channels by a stale catalog': () => {
    const justOpened = new WeakSet<CatalogAccess>();
    const undo = [
      patch(
        ClusterNode,
        'open',
        (real) =>
          async function (this: ClusterNode, request) {
            const broker = await real.call(this, request);
            justOpened.add(this.access);
            return broker;
          },
      ),
      patch(
        CatalogAccess,
        'caughtUp',
        (real) =>
          function (this: CatalogAccess) {
            return justOpened.delete(this) ? Promise.resolve() : real.call(this);
          },
      ),
    ];
    return () => undo.forEach((one) => one());
  },

  'calls that come back from a former owner are made again a moment later, each by itself': () =>
    patch(
      Routes,
      'run',
      (real) =>
        async function <T>(this: Routes, partition: number, call: Call<T>) {
          const cameBack = Symbol();
          const once: Call<T | symbol> = (...way) =>
            call(...way).catch((error: unknown) => {
              if (error instanceof NotHere) return cameBack;
              throw error;
            });
          const answer = await real.call(this, partition, once);
          if (answer !== cameBack) return answer as T;
          for (let turns = 0; turns < TURNS_LATER; turns++) await nextTurn();
          return (await real.call(this, partition, call)) as T;
        },
    ),

  'each partition stores its part of a fan-out': () =>
    patch(
      ClusterBroker,
      'send',
      (real) =>
        function (this: ClusterBroker, messages, options) {
          return real.call(this, messages, { ...options, together: false });
        },
    ),

  'a letter is for whichever queue has the name': () =>
    patch(
      Addresses,
      'enter',
      (real) =>
        function (this: Addresses, address, ...rest) {
          return real.call(this, { ...address, incarnation: undefined }, ...rest);
        },
    ),
} as const satisfies Record<string, () => Undo>;
