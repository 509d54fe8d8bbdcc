import { ByteWriter, type ByteReader } from '../../base/bytes.ts';
import { CacheCopier, ownedCopy } from '../../base/memory/owned-bytes.ts';
import { NumberMap } from '../../base/number-map.ts';
import type { CallNumber } from '../call-types.ts';
import type { Position } from '../ports/journal.ts';
import type { PendingOperation, Pipeline } from './pipeline.ts';
import { RecordType } from './records.ts';
import { isOutage, type BrokerError } from '../errors.ts';

/**
 * The most call numberings that a partition remembers. Each run of a node has its own. The numbering that has been unused
 * for longest is forgotten first.
 */
const CALL_SESSIONS_MAX = 256;

/** What a partition knows about a call that its node may still repeat. */
export interface CallOutcome {
  /** The call's encoded result, set when its entry is written. It is the only field that is stored. */
  stored?: Uint8Array | undefined;
  /** This leader's last attempt. */
  answer?: Promise<unknown> | undefined;
  isInDoubt?: boolean;
  /** The call's node will repeat it, and later calls must not overtake it. */
  isDue?: boolean;
  /** Encodes its result. Without it, nothing is stored. */
  encode?: ((w: ByteWriter, result: never) => void) | undefined;
}

interface CallNumbering {
  floor: number;
  /** No call with a lower number is waiting to be repeated. */
  turn: number;
  usedAt: number;
  readonly calls: NumberMap<CallOutcome>;
}

/** The outcomes of numbered calls. Each is in the journal entry of its call's effects, so a new leader has both or neither. */
export class CallOutcomes {
  /**
   * Keeps the floors from rising while a new leader waits for the nodes' claims. A consumer's acknowledgement can answer a
   * send that the journal lacks, and a floor that rose past that send would keep its entry from being restored.
   */
  holdsFloors = false;
  readonly #pipeline: Pipeline;
  readonly #sessions = new Map<string, CallNumbering>();
  readonly #encoded = new ByteWriter(0);
  readonly #copier = new CacheCopier();
  #uses = 0;

  constructor(pipeline: Pipeline) {
    this.#pipeline = pipeline;
  }

  get isEmpty(): boolean {
    return this.#sessions.size === 0;
  }

  /**
   * Returns the call's outcome, which is created if it is new, and forgets the calls below the call's floor. Returns
   * undefined if the node has given up on this call.
   */
  of({ session: name, number, floor }: CallNumber): CallOutcome | undefined {
    const session = this.#sessions.get(name) ?? this.#begin(name);
    const { calls } = session;
    session.usedAt = ++this.#uses;
    if (!this.holdsFloors) raiseFloor(session, floor);
    if (number < session.floor) return undefined;
    if (!calls.has(number)) calls.set(number, {});
    return calls.get(number);
  }

  /** Whether a call may run now. If an earlier one has yet to be repeated, this one must be repeated after it. */
  takeTurn(call: CallNumber): boolean {
    const session = this.#sessions.get(call.session);
    if (session === undefined) return true;
    session.turn = Math.max(session.turn, session.floor);
    while (session.turn < call.number && session.calls.get(session.turn)?.isDue !== true) session.turn++;
    const hasTurn = session.turn >= call.number;
    this.#setDue(call, !hasTurn);
    return hasTurn;
  }

  /**
   * Notes that a call which stores messages has failed. If the call is in doubt, its node repeats it after any outage, so
   * later calls must wait for it. Call this in the same tick as the refusal, because a smaller call in that tick could
   * otherwise be admitted ahead of it.
   */
  failed(call: CallNumber | undefined, caught: unknown): void {
    if (call === undefined || !isOutage(caught)) return;
    const outcome = this.#sessions.get(call.session)?.calls.get(call.number);
    if (outcome?.isInDoubt === true && outcome.stored === undefined) this.#setDue(call, true);
  }

  /** Adds a call's result to an open entry that is written again until it is durable. */
  record(w: ByteWriter, call: CallNumber | undefined, result: unknown): CallOutcome | undefined {
    const outcome = call && this.of(call);
    if (call === undefined || outcome?.encode === undefined) return undefined;
    const encoded = this.#encoded;
    encoded.length = 0;
    outcome.encode(encoded, result as never);
    outcome.stored = this.#copier.copy(encoded.buffer.subarray(0, encoded.length));
    this.write(w, call, outcome.stored);
    return outcome;
  }

  /** Adds the record of an encoded result to an open entry. */
  write(w: ByteWriter, { session, number, floor }: CallNumber, stored: Uint8Array): void {
    w.u8(RecordType.callOutcome);
    writeOutcome(w, { session, number, floor: this.#sessions.get(session)?.floor ?? floor }, stored);
  }

  /** Appends the main entry with a call's result, which is forgotten if the write fails. */
  append(
    call: CallNumber | undefined,
    result: unknown,
    operation: PendingOperation,
    synced = true,
  ): Position {
    const pipeline = this.#pipeline;
    const outcome = this.record(pipeline.main, call, result);
    const position = pipeline.append(pipeline.main, synced, operation);
    if (call === undefined || outcome === undefined) return position;
    const lose = ({ errorCode }: BrokerError): void => {
      outcome.stored = undefined;
      this.#setDue(call, errorCode === 'outcome-unknown');
    };
    pipeline.afterPending({ position, commit: () => undefined, lose });
    return position;
  }

  /** Reads one outcome of a journal entry or a checkpoint. */
  restore(r: ByteReader): void {
    const { call, stored } = readOutcome(r);
    const outcome = this.of(call);
    if (outcome !== undefined) outcome.stored = stored;
  }

  /** Writes the stored outcomes, as the last part of a checkpoint's description. */
  save(w: ByteWriter): void {
    if (this.isEmpty) return;
    const all = this.#byAge().flatMap(([session, { floor, calls }]) => {
      const outcomes = [...calls].flatMap(([number, { stored }]) =>
        stored ? { session, number, floor, stored } : [],
      );
      // Without any stored outcome, write a dummy call 0 to keep the floor. Otherwise a finished call would look like a call
      // that was never stored.
      return outcomes.length > 0 ? outcomes : { session, number: 0, floor, stored: new Uint8Array(0) };
    });
    w.varint(all.length);
    for (const one of all) writeOutcome(w, one, one.stored);
  }

  load(r: ByteReader): void {
    for (let left = r.done ? 0 : r.varint(); left > 0; left--) this.restore(r);
  }

  clear(): void {
    this.#sessions.clear();
  }

  #setDue({ session: name, number }: CallNumber, isDue: boolean): void {
    const session = this.#sessions.get(name);
    const outcome = session?.calls.get(number);
    if (session === undefined || outcome === undefined) return;
    outcome.isDue = isDue;
    if (isDue) session.turn = Math.min(session.turn, number);
  }

  #begin(name: string): CallNumbering {
    for (const [oldest] of this.#byAge().slice(0, 1 - CALL_SESSIONS_MAX)) this.#sessions.delete(oldest);
    const session = { floor: 1, turn: 1, usedAt: 0, calls: new NumberMap<CallOutcome>() };
    this.#sessions.set(name, session);
    return session;
  }

  #byAge(): readonly (readonly [string, CallNumbering])[] {
    return [...this.#sessions].sort(([, a], [, b]) => a.usedAt - b.usedAt);
  }
}

function raiseFloor(session: CallNumbering, floor: number): void {
  const { calls } = session;
  if (floor - session.floor > calls.size) {
    for (const number of calls.keys()) if (number < floor) calls.delete(number);
    session.floor = floor;
  }
  for (; session.floor < floor; session.floor++) calls.delete(session.floor);
}

export function readOutcome(r: ByteReader): { call: CallNumber; stored: Uint8Array } {
  const call = { session: r.text(), number: r.varint(), floor: r.varint() };
  return { call, stored: ownedCopy(r.block()) };
}

function writeOutcome(w: ByteWriter, { session, number, floor }: CallNumber, stored: Uint8Array): void {
  w.text(session);
  w.varint(number);
  w.varint(floor);
  w.block(stored);
}
