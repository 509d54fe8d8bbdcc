import { vi } from 'vitest';
import { nextTurn } from '../../../src/base/turn.ts';
import { CatalogAccess } from '../../../src/cluster/catalog/catalog-access.ts';
import { CatalogFollower } from '../../../src/cluster/catalog/catalog-follower.ts';
import { Catalog } from '../../../src/cluster/catalog/catalog.ts';
import { LeaseHolders } from '../../../src/cluster/catalog/lease-holders.ts';
import { TermScopedLease } from '../../../src/cluster/catalog/term-scoped-lease.ts';
import { CatalogVersion } from '../../../src/cluster/catalog/version.ts';
import { ClusterBroker } from '../../../src/cluster/facade/cluster-broker.ts';
import { Routes, type Call } from '../../../src/cluster/facade/route.ts';
import { Series } from '../../../src/cluster/catalog/lineage.ts';
import { ClusterNode } from '../../../src/cluster/node.ts';
import { OwnPartition } from '../../../src/cluster/partitions/own-partition.ts';
import { NotHere } from '../../../src/cluster/partitions/partition.ts';
import { aboutOf, reportOf } from '../../../src/cluster/partitions/reports.ts';
import { Addresses } from '../../../src/core/outbox/addresses.ts';
import { RecordType } from '../../../src/core/records/records.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/core/ports/journal.ts';
import { CallOutcomes } from '../../../src/core/records/call-outcomes.ts';
import { CallChecks } from '../../../src/cluster/facade/call-checks.ts';

/** The simulation takes one step in each tick. */
const TICKS_LATER = 20;

export type Undo = () => void;

/** Replaces a method on a class's prototype. */
export function patch<T, K extends keyof T>(
  { prototype }: { prototype: T },
  key: K,
  replace: (real: T[K]) => T[K],
): Undo {
  const real = prototype[key];
  prototype[key] = replace(real);
  return () => (prototype[key] = real);
}

/**
 * Bugs that are planted by patching the product, to show that the simulation would find them. Each returns a function
 * that removes it.
 */
export const BUGS = {
  'a leader ends leases without waiting for the calls that have reached other nodes': () =>
    patch(CallChecks, 'awaitNodes', () => () => Promise.resolve()),
  'an outbox message is acknowledged before it is durable in its target': () =>
    patch(
      OwnPartition,
      'acceptOutboxMessages',
      (real) =>
        function (this: OwnPartition, batch) {
          real.call(this, batch).catch(() => undefined);
          return Promise.resolve();
        },
    ),

  'the high-water mark is not stored with its outbox messages': () =>
    patch(
      ClusterNode,
      'open',
      (real) =>
        function (this: ClusterNode, request) {
          const { journal } = request;
          const append = journal.append.bind(journal);
          // Give the record another log's number, so that a replay skips it.
          const at = ENTRY_HEADER_BYTES;
          journal.append = (bytes, synced) =>
            append(
              bytes[at] === RecordType.cursor ? Buffer.from(bytes).fill(0, at + 1, at + 5) : bytes,
              synced,
            );
          return real.call(this, request);
        },
    ),

  'a change is confirmed before the catalog followers have it': () =>
    patch(LeaseHolders, 'confirmed', () => () => undefined),

  'a term-scoped lease holds while the node lease is in doubt': () => {
    const bug = vi.spyOn(TermScopedLease.prototype, 'holds', 'get').mockReturnValue(true);
    return () => bug.mockRestore();
  },

  "the catalog's version covers only its keys": () =>
    patch(
      CatalogVersion,
      'update',
      (real) =>
        function (this: CatalogVersion, fact, was) {
          if (was === undefined || fact.is === undefined) real.call(this, fact, was);
        },
    ),

  'a follower takes the buckets that differ for the whole catalog': () =>
    patch(
      Catalog,
      'prepare',
      (real) =>
        function (this: Catalog, facts) {
          return real.call(this, facts);
        },
    ),

  'a new leader reconciles its channels with a stale catalog': () => {
    const justOpened = new WeakSet<CatalogAccess>();
    const undo = [
      // Only channels without a number, as older releases create them, can be deleted by mistake.
      patch(
        Series,
        'nextIncarnation',
        (real) =>
          function (this: Series) {
            return real.call(this).replace(':', '-');
          },
      ),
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

  'calls that a former leader refused are retried independently, after a delay': () =>
    patch(
      Routes,
      'run',
      (real) =>
        async function <T>(this: Routes, partition: number, call: Call<T>, options) {
          const refused = Symbol();
          const once: Call<T | symbol> = (...way) =>
            call(...way).catch((error: unknown) => {
              if (error instanceof NotHere) return refused;
              throw error;
            });
          const answer = await real.call(this, partition, once, options);
          if (answer !== refused) return answer as T;
          for (let ticks = 0; ticks < TICKS_LATER; ticks++) await nextTurn();
          return (await real.call(this, partition, call, options)) as T;
        },
    ),

  'a new leader forgets the outcomes of calls': () => patch(CallOutcomes, 'record', () => () => undefined),

  'each partition stores its part of a fan-out': () =>
    patch(
      ClusterBroker,
      'send',
      (real) =>
        function (this: ClusterBroker, messages, options) {
          return real.call(this, messages, { ...options, together: false });
        },
    ),

  'an outbox message goes to whichever queue has the name': () =>
    patch(
      Addresses,
      'enter',
      (real) =>
        function (this: Addresses, address, ...rest) {
          return real.call(this, { ...address, incarnation: undefined }, ...rest);
        },
    ),
} as const satisfies Record<string, () => Undo>;

/** Bugs that `Outage` must find, each with the violation that it causes. */
export const OUTAGE_BUGS: readonly (readonly [string, RegExp, () => Undo])[] = [
  [
    'a catalog lease ends with the leader that granted it',
    /do not flow/,
    () => {
      const bug = vi.spyOn(CatalogFollower.prototype, 'isCurrent', 'get').mockImplementation(function (
        this: CatalogFollower,
      ) {
        return this.termScoped.holds && this.controller !== undefined;
      });
      return () => bug.mockRestore();
    },
  ],
  [
    'a new leader forgets the term-scoped leases',
    // A client may meet the stale catalog before the check does.
    /is current with version|Queue 'made-\d+' does not exist/,
    () => patch(LeaseHolders, 'inherit', () => () => undefined),
  ],
  [
    'a node ignores the revocation of its lease',
    /does not answer/,
    () => patch(TermScopedLease, 'obeyRevocation', () => () => false),
  ],
  [
    'the plan ignores the present leaders',
    /has left a node/,
    () =>
      patch(
        ClusterNode,
        'about',
        (real) =>
          function (this: ClusterNode) {
            const about = real.call(this);
            const report = reportOf({ id: '', about });
            // An array counts as its number but equals no other, so the nodes plan as if that number were being raised.
            return { ...about, ...aboutOf({ ...report, takes: [report.takes] as unknown as number }) };
          },
      ),
  ],
];
