import { Patience, sleep } from '../exercise.js';
import { Violation } from '../track.js';
import { History, type Taken } from './history.js';
import { WrongAnswer, withTimeout, type Consumer, type Sender, type Wire } from './wire.js';

const SENDERS = 3;
/** More than a node holds a connection back while nobody serves. */
const ANSWER_MS = 6_000;
const AFTER_FAILURE_MS = 50;
const BETWEEN_SENDS_MS = 5;
const STALL_LOOK_MS = 200;
const STALL_MS = 1_000;

/** Longest times without a confirmed send, and without a message that came. */
export interface Pauses {
  readonly sends: number;
  readonly receives: number;
}

interface Count {
  /** When the newest came, and the longest time between two since the mark. */
  readonly at: number;
  readonly pause: number;
  readonly count: number;
}

/** Traffic of one protocol: senders and a consumer, each at a node of its own, and at the next ones while that does not work. */
export class Lane {
  readonly #wire: Wire;
  readonly #hosts: readonly string[];
  readonly #history: History;
  readonly #now = (): number => performance.now();
  readonly #betweenSendsMs: number;
  #isSending = true;
  #isStopped = false;
  #failure: unknown;
  #senders: readonly Promise<void>[] = [];
  #others: readonly Promise<void>[] | undefined;
  /** Refusals and breaks that the clients tried again after, by their text. */
  readonly retried = new Map<string, number>();
  #sent: Count = { at: 0, pause: 0, count: 0 };
  #received: Count = { at: 0, pause: 0, count: 0 };
  /** When this process last stood still: leases went on meanwhile. */
  #stalledAt = Number.NEGATIVE_INFINITY;
  #looked = 0;

  constructor(wire: Wire, hosts: readonly string[], betweenSendsMs = BETWEEN_SENDS_MS) {
    this.#wire = wire;
    this.#hosts = hosts;
    this.#history = new History(wire.name, wire.order);
    this.#betweenSendsMs = betweenSendsMs;
  }

  get name(): string {
    return this.#wire.name;
  }

  get summary(): string {
    const { confirmed, redelivered, late } = this.#history;
    return `${this.name} ${confirmed} confirmed, ${redelivered} came again, ${late} late`;
  }

  start(): void {
    this.mark();
    this.#isSending = true;
    const watched = (task: Promise<void>): Promise<void> => task.catch((error: unknown) => this.#fail(error));
    this.#senders = Array.from({ length: SENDERS }, (_, group) => watched(this.#send(group)));
    this.#others ??= [this.#consume(), this.#watchForStalls()].map(watched);
  }

  /** From here on pauses are counted anew. */
  mark(): void {
    const at = this.#now();
    this.#sent = { at, pause: 0, count: 0 };
    this.#received = { at, pause: 0, count: 0 };
  }

  get pauses(): Pauses {
    const now = this.#now();
    const pause = ({ at, pause }: Count): number => Math.max(pause, now - at);
    return { sends: pause(this.#sent), receives: pause(this.#received) };
  }

  /** Throws what went wrong so far. */
  check(): void {
    if (this.#failure !== undefined) throw this.#failure as Error;
  }

  /** Sends are confirmed and messages come again. */
  async flows(count: number): Promise<void> {
    const sent = this.#sent.count + count;
    const received = this.#received.count + count;
    const patience = new Patience();
    while (this.#sent.count < sent || this.#received.count < received) {
      this.check();
      if (patience.isOver) throw new Violation(`${this.name}: does not go on; ${this.#troubles}`);
      await sleep(20);
    }
  }

  /** No more sends; everything that was confirmed comes. */
  async drain(): Promise<void> {
    this.#isSending = false;
    // One that slept through this would go on beside the next sender of its group.
    await Promise.all(this.#senders);
    const patience = new Patience();
    for (;;) {
      this.check();
      const { missing } = this.#history;
      if (missing.length === 0) return;
      if (patience.isOver) {
        throw new Violation(
          `${this.name}: ${missing.length} confirmed messages are lost: ${missing.slice(0, 10).join(', ')}`,
        );
      }
      await sleep(50);
    }
  }

  async stop(): Promise<void> {
    this.#isSending = false;
    this.#isStopped = true;
    await Promise.all([...this.#senders, ...(this.#others ?? [])]);
  }

  get channel(): string {
    return this.#wire.channel;
  }

  get #troubles(): string {
    return [...this.retried].map(([text, count]) => `${count} × ${text}`).join('; ');
  }

  /** One sender: a message after the other, each confirmed or given up before the next. */
  async #send(group: number): Promise<void> {
    let again: { readonly sequence: number; readonly since: number } | undefined;
    await this.#overAndOver<Sender>(
      group,
      (host) => this.#wire.sender(host),
      () => this.#isSending,
      async (sender) => {
        const { sequence, since } = again ?? { sequence: this.#history.send(group), since: this.#now() };
        try {
          await withTimeout(sender.send(sequence, group), ANSWER_MS);
        } catch (error) {
          // A queue that knows what it has is asked again until it says so; elsewhere it would be another message.
          const isKnown = this.#now() - since < this.#wire.deduplicatesMs / 2;
          again = isKnown ? { sequence, since } : undefined;
          if (!isKnown) this.#history.abandon(sequence);
          throw error;
        }
        again = undefined;
        this.#history.confirm(sequence);
        this.#sent = this.#counted(this.#sent);
        await sleep(this.#betweenSendsMs);
      },
    );
    // What is left in doubt stays so.
    if (again !== undefined) this.#history.abandon(again.sequence);
  }

  async #consume(): Promise<void> {
    let former: Consumer | undefined;
    let owed: readonly Taken[] = [];
    const open = async (host: string): Promise<Consumer> => {
      // As the SDKs do, through the next node: else an ordering key or a group would wait for the end of their leases.
      owed = former?.untaken === undefined ? [] : [...owed, ...this.#delivered(former.untaken())];
      former = await this.#wire.consumer(host);
      this.#history.connected();
      return former;
    };
    await this.#overAndOver<Consumer>(
      SENDERS,
      open,
      () => !this.#isStopped,
      async (consumer) => {
        // Their leases may be lost or over: a refusal proves nothing.
        if (owed.length > 0) await withTimeout(consumer.ack(owed), ANSWER_MS).catch(unlessRefused);
        owed = [];
        const askedAt = this.#now();
        owed = this.#delivered(await withTimeout(consumer.take(), ANSWER_MS));
        if (owed.length > 0) await this.#acknowledge(consumer, owed, askedAt);
        owed = [];
      },
    );
  }

  #delivered(taken: readonly Taken[]): readonly Taken[] {
    for (const one of taken) this.#history.deliver(one);
    if (taken.length > 0) this.#received = this.#counted(this.#received);
    for (const { sequence } of taken) this.#history.acking(sequence);
    return taken;
  }

  async #acknowledge(consumer: Consumer, taken: readonly Taken[], askedAt: number): Promise<void> {
    const { leaseMs } = this.#wire;
    const isInTime = (): boolean =>
      this.#now() - askedAt < leaseMs / 2 &&
      (leaseMs === Infinity || this.#now() - this.#stalledAt > 2 * leaseMs);
    try {
      const acked = await withTimeout(consumer.ack(taken), ANSWER_MS);
      // What was acknowledged in time is gone for good as soon as something behind it is confirmed.
      const isCertain = isInTime();
      await withTimeout(consumer.seal(), ANSWER_MS);
      if (isCertain) for (const sequence of acked) this.#history.acked(sequence);
    } catch (error) {
      if (error instanceof WrongAnswer && !isInTime()) throw new Error(error.message, { cause: error });
      throw error;
    }
  }

  /** Connects and works; after a failure anew at the next node. */
  async #overAndOver<T extends { close(): void }>(
    first: number,
    open: (host: string) => Promise<T>,
    isWanted: () => boolean,
    work: (connection: T) => Promise<void>,
  ): Promise<void> {
    for (let failures = 0; isWanted(); failures++) {
      let connection: T | undefined;
      try {
        connection = await openInTime(open(this.#hosts[(first + failures) % this.#hosts.length] ?? ''));
        while (isWanted()) {
          await work(connection);
          // What works is where one begins again: so the clients stay spread over the nodes.
          failures = -1;
        }
      } catch (error) {
        if (error instanceof Violation) throw error;
        if (error instanceof WrongAnswer)
          throw new Violation(`${this.name}: ${error.message}`, { cause: error });
        const text = String(error).replaceAll(/\d+\.\d+\.\d+\.\d+(:\d+)?/g, 'a node');
        this.retried.set(text, (this.retried.get(text) ?? 0) + 1);
      } finally {
        connection?.close();
      }
      if (isWanted()) await sleep(AFTER_FAILURE_MS);
    }
  }

  async #watchForStalls(): Promise<void> {
    this.#looked = this.#now();
    while (!this.#isStopped) {
      await sleep(STALL_LOOK_MS);
      const now = this.#now();
      if (now - this.#looked > STALL_LOOK_MS + STALL_MS) this.#stalledAt = now;
      this.#looked = now;
    }
  }

  #counted({ at, pause, count }: Count): Count {
    const now = this.#now();
    return { at: now, pause: Math.max(pause, now - at), count: count + 1 };
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
  }
}

/** An old receipt may be refused; an error of the server's stays one. */
function unlessRefused(error: unknown): void {
  if (!(error instanceof WrongAnswer) || /HTTP 5\d\d|status (2|13|15)\b/.test(error.message)) throw error;
}

/** One that opens after all, when nobody waits for it any more, is closed. */
async function openInTime<T extends { close(): void }>(opening: Promise<T>): Promise<T> {
  try {
    return await withTimeout(opening, ANSWER_MS);
  } catch (error) {
    opening.then(
      (connection) => connection.close(),
      () => undefined,
    );
    throw error;
  }
}
