import { PagedMap } from '../../../base/paged-map.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { ConsumerConnection } from '../../ports/observer.ts';

/** Most waiting messages whose ids are kept. Others are identified again when they are delivered. */
const WAITING_MAX = 100_000;
/** Most in all. The rest of the room is for messages that are in flight or on their way to another queue. */
const TRACKED_MAX = 400_000;

/** What message events need to know of a message in a slot, without reading it from the store. */
export class Tracked {
  /** Empty while a copy is on its way and its id is not known. */
  id: string;
  /** The number of the delivery that the next four fields describe; 0 = none. */
  delivery = 0;
  consumer: string | undefined;
  connection: ConsumerConnection | undefined;
  deliveredAt = 0;
  isIntermediary = false;
  /** Set while the message is on its way from another queue or a topic. */
  source: ChannelName | undefined;

  constructor(id: string) {
    this.id = id;
  }
}

/** The messages that were enqueued or delivered while events were observed, by slot. An entry ends with its slot. */
export class TrackedMessages {
  /** A message that only waits has just its id here, so that a backlog gives the garbage collector less to do. */
  readonly #bySlot = new PagedMap<Tracked | string>();
  /** Told of each tracked message that is removed, during a purge or the deletion of a queue. */
  onRelease: ((tracked: Tracked, slot: number) => void) | undefined;

  get size(): number {
    return this.#bySlot.size;
  }

  at(slot: number): Tracked | undefined {
    const known = this.#bySlot.get(slot);
    return typeof known === 'string' ? this.track(slot, known) : known;
  }

  /** Undefined if the id is not known. Unlike `at`, it creates no entry. */
  idAt(slot: number): string | undefined {
    const known = this.#bySlot.get(slot);
    const id = typeof known === 'string' ? known : known?.id;
    return id === '' ? undefined : id;
  }

  /** Starts a new entry. It is not kept if there is no room. */
  track(slot: number, id: string): Tracked {
    const tracked = new Tracked(id);
    if (this.size < TRACKED_MAX || this.#bySlot.get(slot) !== undefined) this.#bySlot.set(slot, tracked);
    return tracked;
  }

  trackWaiting(slot: number, id: string): void {
    if (this.size < WAITING_MAX) this.#bySlot.set(slot, id);
    else this.#bySlot.delete(slot);
  }

  release(slot: number): void {
    const tracked = this.onRelease === undefined ? undefined : this.at(slot);
    if (tracked !== undefined) this.onRelease?.(tracked, slot);
    this.#bySlot.delete(slot);
  }
}
