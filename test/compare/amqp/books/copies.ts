/*
 * Follows each copy of a message from queue to queue. Clients do not see a message expire or overflow, so a copy has a set of places
 * in which it may be. It is owed until a rule that the script has chosen may have dropped it, and again once it is delivered.
 */
import type { NamedHistory } from '../../../support/history/named-history.ts';
import { endsSoon, type Definitions, type Queue } from './definitions.ts';

/** How often a dead letter with several routing keys may multiply between two deliveries. */
const GENERATIONS_MAX = 3;

export interface Place {
  readonly queue: Queue;
  /** The routing key, and those of `CC` and `BCC`. */
  readonly keys: readonly string[];
  /** The step in which the copy came or came back. */
  step: number;
  /** It rises towards the tail. A copy without one may be anywhere in its queue. */
  rank?: number | undefined;
  expires?: boolean;
  /** Since it came or came back. */
  mayHaveDied?: boolean;
  /** The steps in which a consumer may have given it back. */
  readonly returns: Set<number>;
  /** The queues that may have got a further copy of its dead letter. */
  readonly extras: Set<Queue>;
}

export interface Copy {
  readonly number: number;
  readonly body: string;
  /** Its first queue. */
  readonly origin: string;
  generation: number;
  isConfirmed: boolean;
  /** Where it may be ready. */
  places: Place[];
  /** Where it was rejected or refused, while its dead letter may be on its way. */
  rejectedAt?: Place | undefined;
  heldFrom?: Place | undefined;
  /** The queues that may have dead-lettered it. */
  readonly deaths: Set<string>;
}

export type NewPlace = Pick<Place, 'queue' | 'keys' | 'rank' | 'expires'>;

export class Copies {
  step = 0;
  readonly #history: NamedHistory;
  readonly #definitions: Definitions;
  readonly #nameOf: (body: string, queue: string) => string;
  readonly #all: Copy[] = [];
  /** Whether a queue may refuse a dead letter, for one pass of `spread`. */
  readonly #refusing = new Map<Queue, boolean>();
  /** Consumers that have ended, with the last step in which the server may still send to them. */
  #leaving: { readonly queue: Queue; readonly noAck: boolean; readonly until: number }[] = [];

  constructor(history: NamedHistory, definitions: Definitions, prefix: string) {
    this.#history = history;
    this.#definitions = definitions;
    this.#nameOf = (body, queue) => `${body} of ${queue.replace(prefix, '@')}`;
  }

  /** Without a confirm, the queue may have refused it. */
  add(body: string, place: NewPlace, isConfirmed: boolean): void {
    const copy = this.#create(body, place.queue.name, place);
    if (isConfirmed) this.#confirm(copy);
    else if (place.queue.mayOverflowBy(/dlx/)) copy.rejectedAt = copy.places[0];
  }

  /** Returns undefined if no copy can be there, which is a violation. */
  deliver(body: string, origin: string, queue: string, isDeadLetter: boolean): Copy | undefined {
    const history = this.#history;
    const isThere = (place: Place): boolean => place.queue.name === queue;
    const own = this.#all.filter((one) => one.body === body && one.origin === origin);
    const [copy, ...twins] = own
      .filter(({ places }) => places.some(isThere))
      .sort((a, b) => a.places.length - b.places.length || Number(b.isConfirmed) - Number(a.isConfirmed));
    if (copy === undefined) {
      const taken = own.find(({ places, rejectedAt }) => places.length === 0 && rejectedAt === undefined);
      history.arrived(taken?.number ?? history.find(`${this.#nameOf(body, origin)} to ${queue.slice(-2)}`));
      return undefined;
    }
    // The copies of a dead letter with several routing keys look alike, so it may have been one of the others.
    for (const { number } of twins) history.acking(number);
    history.arrived(copy.number, { heldUntil: Infinity });
    history.kept(copy.number);
    this.#confirm(copy);
    // A cycle of dead letters may lead back to its first queue, but only the first place has the message's own time to live.
    copy.heldFrom = isDeadLetter ? copy.places.findLast(isThere) : copy.places.find(isThere);
    copy.places = [];
    copy.rejectedAt = undefined;
    copy.generation = 0;
    return copy;
  }

  settle(copy: Copy, how: 'ack' | 'requeue' | 'reject'): void {
    const place = copy.heldFrom!;
    copy.heldFrom = undefined;
    if (how === 'ack' || place.queue.isDeleted) {
      this.#history.removed(copy.number);
      return;
    }
    this.#history.released(copy.number);
    place.step = this.step;
    place.rank = undefined;
    place.mayHaveDied = false;
    place.returns.add(this.step);
    if (how === 'requeue') copy.places = [place];
    else copy.rejectedAt = place;
  }

  purge(queue: Queue): void {
    for (const [copy] of this.#readyIn(queue)) this.#history.acking(copy.number);
  }

  /** A consumer has ended without a cancel, so it may miss deliveries that are on their way. */
  leave(queue: Queue, noAck: boolean, until: number): void {
    this.#leaving.push({ queue, noAck, until });
    if (!noAck) for (const [, place] of this.#readyIn(queue)) place.returns.add(this.step);
  }

  /** Follows all that may expire, overflow or be dead-lettered now. */
  spread(): void {
    this.#leaving = this.#leaving.filter(({ until }) => until >= this.step);
    const size = (): number => this.#all.reduce((sum, { places }) => sum + places.length, 0);
    for (let before = -1; before < size();) {
      before = size();
      this.#refusing.clear();
      for (const copy of this.#all) {
        for (const place of copy.places) {
          place.mayHaveDied = this.#mayDie(copy, place);
          if (place.mayHaveDied) this.#deadLetter(copy, place, false);
        }
        const { rejectedAt } = copy;
        if (rejectedAt === undefined) continue;
        this.#deadLetter(copy, rejectedAt, true);
        if (rejectedAt.step < this.step && !holdsDeadLetters(rejectedAt.queue)) copy.rejectedAt = undefined;
      }
    }
  }

  #create(body: string, origin: string, place: NewPlace, generation = 0): Copy {
    const number = this.#history.add(this.#nameOf(body, origin));
    const places = [this.#newPlace(place)];
    const copy: Copy = { number, body, origin, generation, isConfirmed: false, places, deaths: new Set() };
    this.#all.push(copy);
    return copy;
  }

  #newPlace(place: NewPlace): Place {
    return { ...place, step: this.step, returns: new Set(), extras: new Set() };
  }

  #confirm(copy: Copy): void {
    if (!copy.isConfirmed) this.#history.confirm(copy.number);
    copy.isConfirmed = true;
  }

  #readyIn(queue: Queue): [Copy, Place][] {
    return this.#all.flatMap((copy) =>
      copy.places.filter((place) => place.queue === queue).map((place): [Copy, Place] => [copy, place]),
    );
  }

  #mayDie(copy: Copy, place: Place): boolean {
    const { queue, rank = -Infinity } = place;
    if (queue.isDeleted) {
      this.#history.acking(copy.number);
      return false;
    }
    for (const { noAck } of this.#leaving.filter((one) => one.queue === queue && place.step === this.step)) {
      if (noAck) this.#history.acking(copy.number);
      else place.returns.add(this.step);
    }
    place.expires ||= queue.values('message-ttl').some(endsSoon);
    if (place.mayHaveDied || place.expires || place.returns.size > queue.deliveryLimit) return true;
    if (!queue.mayOverflowBy(/drop-head/) || !queue.isLimited) return false;
    // The head is dropped, so the copy is safe while it fits together with all that may be behind it.
    const behind = this.#readyIn(queue).filter(([, other]) => (other.rank ?? Infinity) >= rank);
    return queue.isExceededBy(behind.map(([{ body }]) => body));
  }

  #deadLetter(copy: Copy, from: Place, isRejected: boolean): void {
    const { queue } = from;
    const [exchange] = queue.values('dead-letter-exchange');
    const [key] = queue.values('dead-letter-routing-key');
    const keys = key === undefined ? from.keys : [String(key)];
    const targets = exchange === undefined ? [] : this.#definitions.route(String(exchange), keys);
    copy.deaths.add(queue.name);
    const isCycle = ({ name }: Queue): boolean => !isRejected && copy.deaths.has(name);
    const target = targets.find((one) => !isCycle(one)) ?? targets[0];
    if (target === undefined || queue.isDeleted || isCycle(target)) this.#history.acking(copy.number);
    if (target === undefined) return;
    const isKnown = (one: Place): boolean => one.queue === target && one.keys.join() === keys.join();
    if (!copy.places.some(isKnown)) copy.places.push(this.#newPlace({ queue: target, keys }));
    if (this.#mayRefuse(target) && !holdsDeadLetters(queue)) this.#history.acking(copy.number);
    if (this.#mayRefuse(target) && target.mayOverflowBy(/dlx/)) copy.places.find(isKnown)!.expires = true;
    for (const extra of targets) {
      if (extra === target || from.extras.has(extra) || copy.generation >= GENERATIONS_MAX) continue;
      from.extras.add(extra);
      this.#create(copy.body, copy.origin, { queue: extra, keys }, copy.generation + 1);
    }
  }

  #mayRefuse(queue: Queue): boolean {
    if (!queue.mayOverflowBy(/reject/)) return false;
    const isIn = ({ places, heldFrom, rejectedAt }: Copy): boolean =>
      [...places, heldFrom, rejectedAt].some((place) => place?.queue === queue);
    if (!this.#refusing.has(queue))
      this.#refusing.set(queue, queue.isExceededBy(this.#all.filter(isIn).map(({ body }) => body)));
    return this.#refusing.get(queue)!;
  }
}

/** Whether it keeps a dead letter until its target takes it. */
function holdsDeadLetters(queue: Queue): boolean {
  const strategies = queue.values('dead-letter-strategy');
  return strategies.includes('at-least-once') && !queue.mayOverflowBy(/drop-head|dlx/);
}
