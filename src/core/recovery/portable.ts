import { BrokerError } from '../errors.ts';
import { setAsideEvent } from '../log/damaged-events.ts';
import { DamagedBytes } from '../ports/journal.ts';
import type { Journal, Position } from '../ports/journal.ts';
import { featuresInUse, formatFor, STORE_FORMAT } from '../ports/store-features.ts';
import { State } from '../queue/state/message-table.ts';
import { BodyWriter, Losses } from '../records/body-writer.ts';
import { RecordType } from '../records/records.ts';
import { readCheckpoint, writeCheckpoint, type PartitionState } from './checkpoint.ts';
import { setAsidePicked } from '../queue/dead-letter/damaged-bodies.ts';
import { readOrDamage } from '../queue/state/stored-bytes.ts';
import { Recovery } from './recovery.ts';
import { emptyState, recoveredState, type StoppedParts } from './stopped-state.ts';
import { Bodies } from './bodies.ts';
import { CheckpointDraft } from './checkpoint-draft.ts';
import { IMPORT_BEGUN } from './unfinished-import.ts';
import { requireExportable } from './whole-indexes.ts';

/**
 * One item of an export: a part of the state, or a body that the state refers to. The state comes first, so
 * that an import knows where each body belongs. Earlier versions wrote it last.
 */
export type PortableItem =
  | { readonly kind: 'body'; readonly position: Position; readonly bytes: Uint8Array }
  | { readonly kind: 'state'; readonly bytes: Uint8Array };

/** Counts of what was exported or imported. */
export interface PortableStats {
  messages: number;
  events: number;
  bodies: number;
  bytes: number;
}

/** Exported bodies get positions from here on. No journal reaches it, so old and new ones never collide. */
const CARRIED_FROM = 2 ** 50;

/** Yields a store's recovered state, then its bodies one by one. Nothing else may use the store meanwhile. */
export async function* exportState(parts: StoppedParts): AsyncGenerator<PortableItem, PortableStats> {
  const state = await recoveredState(parts);
  if (parts.journal.detectsDamage === true) await leaveOutDamaged(state);
  return yield* exportStates([state], () => state);
}

/**
 * Leaves the damaged messages out of an export, and logs each of them. This needs a separate pass over the bodies, because
 * the state is exported before the bodies.
 */
async function leaveOutDamaged(state: PartitionState): Promise<void> {
  const { core, logs } = state;
  const { table } = core.queues;
  const damaged = new Map<Position, DamagedBytes>();
  const sorted = new Bodies(state);
  core.journal.readAhead?.(sorted);
  for (const [position, length] of sorted) {
    const body = core.journal.peek(position, length) ?? (await readOrDamage(core, position, length));
    if (body instanceof DamagedBytes) damaged.set(position, body);
  }
  if (damaged.size === 0) return;
  // The removals apply to the exported state alone, not to the store.
  core.pipeline.close();
  for (let slot = 0; slot < table.end; slot++) {
    const damage = table.state(slot) === State.free ? undefined : damaged.get(table.position(slot));
    if (damage !== undefined) setAsidePicked(core, slot, damage);
  }
  for (const log of logs.byId.values()) {
    for (let sequence = log.index.first; sequence < log.index.end; sequence++) {
      const position = log.index.position(sequence);
      const damage = damaged.get(position);
      if (damage !== undefined) setAsideEvent(core, { log, sequence, position }, damage);
    }
  }
}

/**
 * Exports several states as one. `join` merges them, after every body has been given a unique position. Each
 * journal is closed after its last body, which frees its read-ahead memory.
 */
export async function* exportStates(
  states: readonly PartitionState[],
  join: () => PartitionState,
): AsyncGenerator<PortableItem, PortableStats> {
  const stats = { messages: 0, events: 0, bodies: 0, bytes: 0 };
  requireExportable(states);
  const sources = states.map((state) => {
    const bodies = bodiesOf(state, stats);
    for (const [position, length] of bodies) {
      bodies.setPlace(position, CARRIED_FROM + stats.bytes);
      stats.bodies++;
      stats.bytes += length;
    }
    new Recovery(state).finish((position) => bodies.placeOf(position));
    state.core.journal.readAhead?.(bodies);
    return { journal: state.core.journal, bodies };
  });
  for (const bytes of await checkpointOf(join())) yield { kind: 'state', bytes };
  let next = CARRIED_FROM;
  for (const { journal, bodies } of sources) {
    journal.start(new Losses());
    for (const [position, length] of bodies) {
      const bytes = journal.peek(position, length) ?? (await journal.read(position, length));
      yield { kind: 'body', position: next, bytes };
      next += length;
    }
    await journal.close();
  }
  return stats;
}

/** Imports into an empty store, or rejects with `precondition`. Nothing opens the store until this resolves. */
export function importState(parts: StoppedParts, items: AsyncIterable<PortableItem>): Promise<PortableStats> {
  return importStates([parts], items, (whole) => [whole]);
}

/**
 * Imports into several stores. `divide` returns one state per store, in order. `allInFirst` means that the
 * bodies preceded the state and were all written to the first store. The first store is finished last.
 */
export async function importStates(
  stores: readonly [StoppedParts, ...StoppedParts[]],
  items: AsyncIterable<PortableItem>,
  divide: (whole: PartitionState, allInFirst: boolean) => readonly PartitionState[],
): Promise<PortableStats> {
  for (const { journal } of stores) await mustBeEmpty(journal);
  let shares: readonly Share[] | undefined;
  const placedEarly = new Map<Position, Position>();
  const writers = stores.map(
    ({ journal }, i) =>
      new BodyWriter(journal, stores.length, (from, to) => {
        if (shares === undefined) placedEarly.set(from, to);
        else shares[i]?.bodies.setPlace(from, to);
      }),
  );
  await writers[0]?.add(IMPORT_BEGUN, new Uint8Array(0));
  await writers[0]?.flush();
  placedEarly.clear();
  const stats = { messages: 0, events: 0, bodies: 0, bytes: 0 };
  const described: Uint8Array[] = [];
  const divided = (): readonly Share[] => {
    const whole = emptyState(stores[0]);
    readCheckpoint(whole, Buffer.concat(described.splice(0)));
    return divide(whole, stats.bodies > 0).map((state, i) => ({
      state,
      bodies: bodiesOf(state, stats),
      writer: writers[i] as BodyWriter,
    }));
  };
  for await (const item of items) {
    if (item.kind === 'state') {
      described.push(item.bytes);
      continue;
    }
    if (described.length > 0) shares ??= divided();
    if (shares === undefined) await writers[0]?.add(item.position, item.bytes);
    for (const { bodies, writer } of shares ?? [])
      if (bodies.has(item.position)) await writer.add(item.position, item.bytes);
    stats.bodies++;
    stats.bytes += item.bytes.byteLength;
  }
  shares ??= divided();
  for (const [from, to] of placedEarly) shares[0]?.bodies.setPlace(from, to);
  for (const share of shares) await place(share);
  for (const { state } of shares.toReversed()) {
    const { journal } = state.core;
    await journal.raiseFormat?.(Math.max(STORE_FORMAT, formatFor(featuresInUse(state.registry))));
    await journal.writeCheckpoint(journal.position, await checkpointOf(state));
  }
  return stats;
}

/** Rejects with `precondition` when the journal holds anything but the bodies that an unfinished import has left. */
export async function mustBeEmpty(journal: Journal): Promise<void> {
  let entries = (await journal.checkpoint()) === undefined ? 0 : 1;
  if (entries === 0)
    await journal.replay(0, (_position, [type]) => (entries += type === RecordType.relocate ? 0 : 1));
  if (entries > 0)
    throw new BrokerError('precondition', 'The store is not empty. Import into a new, empty store');
}

/** The part of an import that goes to one store. */
interface Share {
  readonly state: PartitionState;
  readonly bodies: Bodies;
  readonly writer: BodyWriter;
}

/** Updates the state with the positions at which its bodies were written. */
async function place({ state, bodies, writer }: Share): Promise<void> {
  await writer.flush();
  if (!bodies.areAllPlaced)
    throw new BrokerError('invalid-argument', 'The export is incomplete: the body of a message is missing');
  // Recompute the shared extents, because the export lists those of its source journal.
  const { live } = state.core.queues;
  for (const extent of [...live.shared]) live.unshare(extent);
  for (const position of bodies.shared) live.share(position);
  new Recovery(state).finish((position) => bodies.placeOf(position));
}

function bodiesOf(state: PartitionState, stats: PortableStats): Bodies {
  const bodies = new Bodies(state);
  stats.messages += bodies.messages;
  stats.events += bodies.events;
  return bodies;
}

/** A long index comes in many parts, because a frame of an export is limited. */
async function checkpointOf(state: PartitionState): Promise<Uint8Array[]> {
  const draft = new CheckpointDraft(state);
  await draft.tables.prepare(state.logs);
  // Drop the stored outcomes of calls, because no node repeats a call to a copy of the store.
  state.core.calls.clear();
  return writeCheckpoint(state, [], draft).collect();
}
