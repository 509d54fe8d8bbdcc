import { Slice } from '../../base/slices.ts';
import type { EventLog } from '../log/event-log.ts';
import type { IndexPart } from '../log/pages/index-pages.ts';
import type { Position } from '../ports/journal.ts';
import { State } from '../queue/state/message-table.ts';
import type { PartitionState } from './checkpoint.ts';

/** Bodies are grouped by the span of the journal in which they begin. */
const SPAN_BYTES = 256 * 1024;
const SLOTS_PER_STEP = 16_384;

interface EventName {
  readonly log: EventLog;
  /** See `EventLog.keyOf`. */
  readonly key: number;
}

/** A live body that compaction copies, with the messages and events that refer to it. */
export interface Survivor {
  readonly position: Position;
  readonly length: number;
  readonly slots: number[];
  readonly events: EventName[];
}

/** What referred to one span when the search passed. */
interface References {
  readonly slots: number[];
  /** The keys of each log's events. */
  readonly keys: Map<EventLog, number[]>;
}

const spanOf = (position: Position): number => Math.floor(position / SPAN_BYTES);

/**
 * The live bodies in some extents, without those of index pages. There may be millions, so it keeps one number for each reference,
 * and describes the bodies of one span at a time.
 */
export class Survivors {
  readonly #state: PartitionState;
  readonly #extents: ReadonlySet<number>;
  readonly #spans = new Map<number, References>();
  #described: { readonly span: number; readonly bodies: Map<Position, Survivor> } | undefined;

  constructor(state: PartitionState, extents: ReadonlySet<number>) {
    this.#state = state;
    this.#extents = extents;
  }

  /** A reference that is made during the search may be missed. It keeps its extent until a later round. */
  async search(): Promise<void> {
    const { core, logs } = this.#state;
    const { table } = core.queues;
    const slice = new Slice();
    for (let slot = 0; slot < table.end; slot++) {
      if (table.state(slot) !== State.free)
        this.#referencesAt(table.position(slot), table.length(slot))?.slots.push(slot);
      if ((slot + 1) % SLOTS_PER_STEP === 0 && slice.isSpent()) await slice.next();
    }
    for (const log of [...logs.byId.values()]) {
      const visit = ({ index, first, last }: IndexPart): boolean => {
        for (let s = first; s <= last; s++) {
          const keys = this.#referencesAt(index.position(s), index.length(s))?.keys;
          if (keys?.has(log) === false) keys.set(log, []);
          keys?.get(log)?.push(log.keyOf(s));
        }
        return true;
      };
      if (log.index.size > 0) await logs.pages.scan(log, 0, { skips: () => true, visit });
    }
  }

  /** Removes and returns the body at `position`, if a message or an event outside the pages refers to it. */
  take(position: Position): Survivor | undefined {
    const span = spanOf(position);
    if (this.#described?.span !== span) this.#described = { span, bodies: this.#describe(span) };
    const survivor = this.#described.bodies.get(position);
    this.#described.bodies.delete(position);
    return survivor;
  }

  /** The bodies that have not moved yet, in the order of the journal. */
  *[Symbol.iterator](): Generator<Survivor> {
    for (const span of [...this.#spans.keys()].sort((a, b) => a - b))
      yield* [...this.#describe(span).values()].sort((a, b) => a.position - b.position);
  }

  #isWanted(position: Position, length: number): boolean {
    const { extentBytes } = this.#state.core.journal;
    return position >= 0 && length > 0 && this.#extents.has(Math.floor(position / extentBytes));
  }

  #referencesAt(position: Position, length: number): References | undefined {
    if (!this.#isWanted(position, length)) return undefined;
    const span = spanOf(position);
    let references = this.#spans.get(span);
    if (references === undefined) this.#spans.set(span, (references = { slots: [], keys: new Map() }));
    return references;
  }

  #describe(span: number): Map<Position, Survivor> {
    const { table } = this.#state.core.queues;
    const bodies = new Map<Position, Survivor>();
    const bodyAt = (position: Position, length: number): Survivor | undefined => {
      if (spanOf(position) !== span || !this.#isWanted(position, length)) return undefined;
      let body = bodies.get(position);
      if (body === undefined) bodies.set(position, (body = { position, length, slots: [], events: [] }));
      return body;
    };
    const { slots = [], keys = [] } = this.#spans.get(span) ?? {};
    for (const slot of slots)
      if (table.state(slot) !== State.free)
        bodyAt(table.position(slot), table.length(slot))?.slots.push(slot);
    for (const [log, keysOfLog] of keys) {
      for (const key of log.deleted ? [] : keysOfLog) {
        const { index } = log;
        const sequence = log.sequenceOf(key);
        if (sequence >= index.first && sequence < index.end && log.keyOf(sequence) === key)
          bodyAt(index.position(sequence), index.length(sequence))?.events.push({ log, key });
      }
    }
    return bodies;
  }
}
