import type { Position } from '../ports/journal.ts';
import { State } from '../queue/state/message-table.ts';
import type { PartitionState } from './checkpoint.ts';
import { indexInSorted } from '../../base/binary-search.ts';

/** Every body that a state without index pages refers to, in the order of their positions. A Map would end at 16 million. */
export class Bodies implements Iterable<readonly [Position, number]> {
  readonly #positions: Float64Array;
  readonly #lengths: Uint32Array;
  /** 0 where none is set. */
  readonly #places: Float64Array;
  #lastFound = -1;
  /** Bodies with more than one reference. */
  readonly shared: Position[] = [];
  messages = 0;
  events = 0;

  constructor(state: PartitionState) {
    const all = new Float64Array(state.core.queues.table.end + state.logs.pages.tails.events);
    let references = 0;
    eachReference(state, (position, _length, kind) => {
      all[references++] = position;
      if (kind !== undefined) this[kind]++;
    });
    let count = 0;
    for (const position of all.subarray(0, references).sort()) {
      if (position !== all[count - 1]) all[count++] = position;
      else if (position !== this.shared.at(-1)) this.shared.push(position);
    }
    this.#positions = all.subarray(0, count);
    this.#lengths = new Uint32Array(count);
    this.#places = new Float64Array(count);
    eachReference(state, (position, length) => (this.#lengths[this.#find(position)] = length));
  }

  *[Symbol.iterator](): Generator<readonly [Position, number]> {
    for (let i = 0; i < this.#positions.length; i++)
      yield [this.#positions[i] as number, this.#lengths[i] as number];
  }

  has(position: Position): boolean {
    return this.#find(position) >= 0;
  }

  /** Notes the new position of a body, if it is one of these. */
  setPlace(position: Position, place: Position): void {
    const at = this.#find(position);
    if (at >= 0) this.#places[at] = place;
  }

  placeOf(position: Position): Position | undefined {
    return this.#places[this.#find(position)];
  }

  get areAllPlaced(): boolean {
    return !this.#places.includes(0);
  }

  #find(position: Position): number {
    const positions = this.#positions;
    if (positions[this.#lastFound + 1] === position) return ++this.#lastFound;
    return (this.#lastFound = indexInSorted(positions, position));
  }
}

function eachReference(
  { core, logs }: PartitionState,
  visit: (position: Position, length: number, kind: 'messages' | 'events' | undefined) => void,
): void {
  const { table } = core.queues;
  for (let slot = 0; slot < table.end; slot++) {
    if (table.state(slot) === State.free || table.position(slot) < 0) continue;
    visit(
      table.position(slot),
      table.length(slot),
      table.state(slot) === State.groupState ? undefined : 'messages',
    );
  }
  for (const { index } of logs.byId.values())
    for (let s = index.first; s < index.end; s++)
      if (index.length(s) > 0) visit(index.position(s), index.length(s), 'events');
}
