import { DeadlineHeap } from '../../../../base/deadline-heap.ts';
import type { RegistryEntry } from '../../../../core/registry/types.ts';
import type { RunAsUser } from '../../../kit/delivery/run-as-user.ts';
import type { Timetable } from '../../event-model/timing/timetable.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';

/** A kind of registry entry that the engine fires: schedules, or scheduled rules. */
export interface Source {
  readonly kind: string;
  /** Undefined for an entry that does not fire at present. */
  timetableOf(entry: RegistryEntry): Timetable | undefined;
  runAsOf(entry: RegistryEntry): RunAsUser;
  /** Whether the engine must delete the entry. `isFinished`: it has fired for the last time. */
  isObsolete(entry: RegistryEntry, isFinished: boolean): boolean;
  /** The queue of its deliveries. Occurrences that follow each other in one queue are given to `fire` together. */
  queueOf(key: string): ChannelName;
  /** Hands the occurrences to their targets, in order and durably. Repeating it for an occurrence must have no effect. */
  fire(occurrences: readonly Occurrence[]): Promise<void>;
}

export interface Occurrence {
  readonly entry: RegistryEntry;
  /** The scheduled time. */
  readonly time: number;
  /** If it fires because of a jump of the test clock: when it would have fired in real time, within its flexible window. */
  readonly scheduledAt: number | undefined;
}

/** What the engine keeps in memory for one entry. The timetable is built again when it is needed, which saves memory. */
export interface Item {
  /** The key of its progress entry. */
  readonly id: string;
  readonly source: Source;
  readonly key: string;
  readonly handle: number;
  readonly revision: string;
  /** The scheduled times up to this one need not fire any more. */
  doneUntil: number;
  /** When the engine first saw it, or the last reset. No jump has passed its earlier times. */
  knownSince: number;
}

export function idOf({ kind }: Source, key: string): string {
  return `${kind} ${key}`;
}

/** The enabled schedules, in the order in which they are due. */
export class Agenda {
  readonly #heap = new DeadlineHeap();
  readonly #byId = new Map<string, Item>();
  readonly #byHandle: (Item | undefined)[] = [];
  readonly #freeHandles: number[] = [];

  /** Infinity if nothing will be due. */
  get nextTime(): number {
    return this.#heap.next;
  }

  get(id: string): Item | undefined {
    return this.#byId.get(id);
  }

  items(): Iterable<Item> {
    return this.#byId.values();
  }

  /** Replaces an item with the same id. The new one is not due until `setDue` is called. */
  add(fields: Omit<Item, 'handle'>): Item {
    this.remove(fields.id);
    const item = { ...fields, handle: this.#freeHandles.pop() ?? this.#byHandle.length };
    this.#byId.set(item.id, item);
    this.#byHandle[item.handle] = item;
    return item;
  }

  remove(id: string): void {
    const item = this.#byId.get(id);
    if (item === undefined) return;
    this.#byId.delete(id);
    this.#byHandle[item.handle] = undefined;
    this.#heap.remove(item.handle);
    this.#freeHandles.push(item.handle);
  }

  /** Undefined: never. */
  setDue({ handle }: Item, time: number | undefined): void {
    if (time === undefined) this.#heap.remove(handle);
    else this.#heap.set(handle, time);
  }

  /** Whether the item will be due, at `until` at the latest. */
  isPlanned({ handle }: Item, until = Number.MAX_VALUE): boolean {
    return (this.#heap.of(handle) ?? Infinity) <= until;
  }

  /** The earliest item that is due at `now`. It is then not due until `setDue` is called. */
  takeDue(now: number): Item | undefined {
    return this.#byHandle[this.#heap.pop(now)];
  }
}
