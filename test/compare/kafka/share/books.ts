import { NamedHistory } from '../../../support/history/named-history.ts';
import type { Stored } from '../books.ts';
import type { Context } from '../context.ts';
import { MEMBER_TIMEOUT_MS } from '../members.ts';
import type { DeadLetters } from './dead-letters.ts';
import { DEAD_LETTERS, LOCK, WINDOW, type Settings } from './settings.ts';
import { Starts } from './starts.ts';
import { DEAD_LETTER_TOPIC, type AckType } from './steps.ts';

export const LOW_LIMIT = 'record limit below the deleted records of a batch';

interface Entry extends Stored {
  readonly at: string;
  readonly number: number;
  deliveries: number;
  isFinished: boolean;
  /** The broker's lock lasts at least until this time. */
  lock?: { readonly member: string; readonly until: number; readonly isShort: boolean } | undefined;
}

/** Tells a history which records one share group is owed, who holds them, and which must never come again. */
export class ShareBooks {
  readonly history: NamedHistory;
  readonly starts: Starts;
  /** Whether Kafka has had to rebuild its state of records that it has delivered. */
  wasReloaded = false;
  readonly #context: Context;
  readonly #group: string;
  readonly #settings: Settings;
  readonly #deadLetters: DeadLetters;
  readonly #entries = new Map<string, Map<number, Entry>>();
  readonly #connected = new Set<string>();
  /** The base offset of the last partly deleted batch that the group has read. */
  readonly #cutBatches = new Map<string, number>();
  readonly #facts = new Map<string, Set<string>>();

  constructor(context: Context, group: string, settings: Settings, deadLetters: DeadLetters) {
    this.history = new NamedHistory(`Kafka's ${group}`);
    this.starts = new Starts(context, settings);
    this.#context = context;
    this.#group = group;
    this.#settings = settings;
    this.#deadLetters = deadLetters;
  }

  get partitions(): string[] {
    return this.starts.partitions;
  }

  /** Call it before a poll. Returns whether the broker has yet to load the partition. */
  async fetching(at: string, recordLimit: number): Promise<boolean> {
    const isNew = await this.starts.fetching(at);
    const { baseOffset = 0, deleted = 0, isAborted = false } = this.#context.books.firstBatch(at) ?? {};
    if (deleted > 0 && this.received(at).every(({ offset }) => offset < baseOffset)) {
      if (isAborted && this.#settings.isCommitted)
        this.remember(at, `skipped ${deleted} deleted records at ${baseOffset}`);
      this.#cutBatches.set(at, baseOffset);
      if (recordLimit < deleted) this.remember(at, LOW_LIMIT);
    }
    if (this.factsOf(at).includes(LOW_LIMIT)) this.#context.noteOnce(`facts of ${at}`, LOW_LIMIT);
    if (this.wasReloaded && this.#context.books.isCompacted(at) && this.received(at).length > 0)
      this.#context.noteOnce(`facts of ${at}`, 'reloaded with compacted offsets');
    const size = this.#settings.get(WINDOW);
    if (size !== undefined && this.#context.books.isCompacted(at)) {
      const open = [...this.received(at).filter(({ lock }) => lock), ...this.unfinished(at)];
      const end = Math.min(...open.map(({ offset }) => offset)) + Number(size);
      this.#context.note(`facts of ${at}`, 'compacted, with a small window', `its window ends at ${end}`);
    }
    return isNew;
  }

  /** Call it after a poll. It notes which offsets would not fit a small window if records that are gone counted against it. */
  fetched(at: string): void {
    const { books } = this.#context;
    const size = this.#settings.get(WINDOW);
    const first = this.unfinished(at)[0]?.offset;
    if (size === undefined || first === undefined) return;
    const held = this.received(at).find(({ lock, offset }) => lock && books.isDeleted(at, offset));
    const firstBatch = held && books.firstBatch(at);
    const starts = {
      'a gap': books.isCompacted(at) ? books.gapBefore(at, first) : undefined,
      'a partly deleted batch': this.#cutBatches.get(at),
      'a held deleted record': firstBatch && firstBatch.baseOffset + firstBatch.deleted,
    };
    for (const [taker, start] of Object.entries(starts))
      if (start !== undefined)
        this.#context.note(
          `facts of ${at}`,
          `${taker} takes the room from ${start + Number(size)} to ${first + Number(size)}`,
        );
  }

  /** Keeps a fact for the listed differences, until the group starts again in this partition. */
  remember(at: string, fact: string): void {
    this.#facts.set(at, (this.#facts.get(at) ?? new Set<string>()).add(fact));
  }

  factsOf(at: string): string[] {
    return [...(this.#facts.get(at) ?? [])];
  }

  reset(at: string, start: number): void {
    this.starts.reset(at, start);
    this.#facts.delete(at);
    this.#cutBatches.delete(at);
    this.#entries.delete(at);
  }

  /** Without a topic, the whole group was deleted. */
  forget(topic?: string): void {
    this.starts.forget(topic);
    for (const map of [this.#entries, this.#facts, this.#cutBatches])
      for (const at of map.keys()) if (at.startsWith(topic ?? '')) map.delete(at);
  }

  /** The records that the group has received from a partition, in order. */
  received(at: string): Entry[] {
    const entries = [...(this.#entries.get(at)?.values() ?? [])];
    return entries.filter(({ deliveries }) => deliveries > 0).sort((a, b) => a.offset - b.offset);
  }

  heldBy(member: string): Entry[] {
    return this.partitions.flatMap((at) => this.received(at).filter(({ lock }) => lock?.member === member));
  }

  /** The records that a member could get, unless the window is full. */
  available(at: string): Entry[] {
    return this.unfinished(at).filter(({ lock }) => lock === undefined);
  }

  unfinished(at: string): Entry[] {
    return this.#context.books
      .readable(at, this.#settings.isCommitted)
      .filter(({ offset }) => offset >= (this.starts.get(at)?.offset ?? Infinity))
      .map((record) => this.#entryOf(at, record))
      .filter(({ isFinished }) => !isFinished);
  }

  delivered(member: string, at: string, record: Stored, askedAt: number): void {
    const entry = this.#entryOf(at, record);
    if (entry.lock !== undefined && entry.lock.until <= performance.now()) this.#release(entry);
    if (this.#settings.isCommitted && !this.#context.books.isCommitted(at, record.offset))
      this.history.abort(entry.number);
    this.history.arrived(entry.number, { id: record.key, heldUntil: Infinity });
    entry.deliveries++;
    this.#lock(entry, member, askedAt);
  }

  /** The broker has answered without an error. That changes nothing for a record that the member does not hold. */
  acknowledged(member: string, ack: { at: string; offset: number; type: AckType }, askedAt: number): void {
    const entry = this.#entries.get(ack.at)?.get(ack.offset);
    if (entry?.lock?.member !== member) return;
    const mayHaveExpired = entry.lock.until <= performance.now();
    if (mayHaveExpired && entry.deliveries >= this.#settings.limit) this.#deadLetter(entry, false);
    if (ack.type === 'renew') this.#lock(entry, member, askedAt);
    else if (ack.type === 'release') this.#release(entry);
    else this.#finish(entry, ack.type === 'reject');
  }

  connected(member: string): void {
    this.#connected.add(member);
  }

  closed(member: string): void {
    for (const entry of this.heldBy(member)) this.#release(entry);
    this.#connected.delete(member);
    if (this.#connected.size > 0) return;
    this.starts.allDisconnected();
    this.wasReloaded = this.partitions.some((at) => this.received(at).length > 0);
  }

  expired(member: string): void {
    for (const entry of this.heldBy(member)) if (entry.lock!.isShort) this.#release(entry);
  }

  /** Call it after the drain: whatever is still available then is lost. */
  close(): void {
    for (const at of this.partitions)
      for (const { number } of this.available(at)) this.history.confirm(number);
  }

  #entryOf(at: string, { offset, key }: Stored): Entry {
    const entries = this.#entries.get(at) ?? new Map<number, Entry>();
    this.#entries.set(at, entries);
    let entry = entries.get(offset);
    if (entry === undefined) {
      const number = this.history.add(`${key} at ${offset} of ${at}`);
      this.history.identify(number, key);
      entries.set(offset, (entry = { at, offset, key, number, deliveries: 0, isFinished: false }));
    }
    return entry;
  }

  #lock(entry: Entry, member: string, askedAt: number): void {
    const lockMs = Number(this.#settings.get(LOCK));
    entry.lock = { member, until: askedAt + lockMs, isShort: lockMs < MEMBER_TIMEOUT_MS };
  }

  #release(entry: Entry): void {
    entry.lock = undefined;
    this.starts.acknowledged(entry);
    this.history.released(entry.number);
    if (entry.deliveries >= this.#settings.limit) this.#finish(entry, true);
  }

  #finish(entry: Entry, isDead: boolean): void {
    entry.lock = undefined;
    entry.isFinished = true;
    this.starts.acknowledged(entry);
    this.history.removed(entry.number);
    const exists = (): boolean =>
      this.#context.books.readable(entry.at, false).some(({ offset }) => offset === entry.offset);
    if (isDead) this.#deadLetter(entry, exists());
  }

  #deadLetter({ at, offset }: Entry, isOwed: boolean): void {
    if (this.#settings.get(DEAD_LETTERS) === this.#context.full(DEAD_LETTER_TOPIC))
      this.#deadLetters.expect({ group: this.#group, at, offset }, isOwed);
  }
}
