import { Patience, sleep } from '../exercise.js';
import { Violation } from '../track.js';
import { History, type Taken } from './history.js';
import { WrongAnswer, withTimeout, type Consumer, type Sender, type Wire } from './wire.js';

const SENDERS = 3;
/** Longer than a node holds a connection while there is no leader. */
const ANSWER_MS = 6_000;
const AFTER_FAILURE_MS = 50;
const BETWEEN_SENDS_MS = 5;
const STALL_POLL_MS = 200;
const STALL_MS = 1_000;

/** The longest times without a confirmed send, and without a received message. */
export interface Pauses {
  readonly sends: number;
  readonly receives: number;
}

interface Count {
  /** The time of the last event, and the longest pause between two events since `resetPauses`. */
  readonly at: number;
  readonly pause: number;
  readonly count: number;
}

/**
 * The traffic of one protocol. Each sender and the consumer start at a different node, and move to the next one after a
 * failure.
 */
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
  /** How often the clients retried after each error, by its text. */
  readonly retried = new Map<string, number>();
  #sent: Count = { at: 0, pause: 0, count: 0 };
  #received: Count = { at: 0, pause: 0, count: 0 };
  /** When this process last stalled. Message leases kept running meanwhile. */
  #stalledAt = Number.NEGATIVE_INFINITY;
  #polledAt = 0;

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
    this.resetPauses();
    this.#isSending = true;
    const watched = (task: Promise<void>): Promise<void> => task.catch((error: unknown) => this.#fail(error));
    this.#senders = Array.from({ length: SENDERS }, (_, group) => watched(this.#send(group)));
    this.#others ??= [this.#consume(), this.#watchForStalls()].map(watched);
  }

  /** Restarts the measurement of pauses. */
  resetPauses(): void {
    const at = this.#now();
    this.#sent = { at, pause: 0, count: 0 };
    this.#received = { at, pause: 0, count: 0 };
  }

  get pauses(): Pauses {
    const now = this.#now();
    const pause = ({ at, pause }: Count): number => Math.max(pause, now - at);
    return { sends: pause(this.#sent), receives: pause(this.#received) };
  }

  /** Throws the first failure so far. */
  check(): void {
    if (this.#failure !== undefined) throw this.#failure as Error;
  }

  /** Resolves when `count` more sends are confirmed and `count` more receives have succeeded. */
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

  /** Stops sending, and waits until every confirmed message has been received. */
  async drain(): Promise<void> {
    this.#isSending = false;
    // Wait for the senders, or a sleeping one would later run beside the next sender of its group.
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

  /** Runs one sender. Each message is confirmed or abandoned before the next is sent. */
  async #send(group: number): Promise<void> {
    let again: { readonly sequence: number; readonly since: number } | undefined;
    await this.#runWithReconnects<Sender>(
      group,
      (host) => this.#wire.sender(host),
      () => this.#isSending,
      async (sender) => {
        const { sequence, since } = again ?? { sequence: this.#history.send(group), since: this.#now() };
        try {
          await withTimeout(sender.send(sequence, group), ANSWER_MS);
        } catch (error) {
          // A deduplicating queue gets the same message again until it confirms. Elsewhere a retry would be a second
          // message.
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
    // The outcome of the last send stays unknown.
    if (again !== undefined) this.#history.abandon(again.sequence);
  }

  async #consume(): Promise<void> {
    let former: Consumer | undefined;
    let owed: readonly Taken[] = [];
    const open = async (host: string): Promise<Consumer> => {
      // As the SDKs do, acknowledge the leftovers through the next node. Otherwise their group would wait for their
      // leases to end.
      owed = former?.untaken === undefined ? [] : [...owed, ...this.#delivered(former.untaken())];
      former = await this.#wire.consumer(host);
      this.#history.connected();
      return former;
    };
    await this.#runWithReconnects<Consumer>(
      SENDERS,
      open,
      () => !this.#isStopped,
      async (consumer) => {
        // Their leases may have been lost or have ended, so a refusal is no violation.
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
      // An acknowledgement within the lease is durable as soon as a later send is confirmed.
      const isCertain = isInTime();
      await withTimeout(consumer.seal(), ANSWER_MS);
      if (isCertain) for (const sequence of acked) this.#history.acked(sequence);
    } catch (error) {
      if (error instanceof WrongAnswer && !isInTime()) throw new Error(error.message, { cause: error });
      throw error;
    }
  }

  /** Connects and repeats `work`. After a failure, it reconnects to the next node. */
  async #runWithReconnects<T extends { close(): void }>(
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
          // After a success, the next failure starts again at the client's first node, which keeps the clients spread
          // over the nodes.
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
    this.#polledAt = this.#now();
    while (!this.#isStopped) {
      await sleep(STALL_POLL_MS);
      const now = this.#now();
      if (now - this.#polledAt > STALL_POLL_MS + STALL_MS) this.#stalledAt = now;
      this.#polledAt = now;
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

/** An old receipt may be refused, but an internal server error is still a failure. */
function unlessRefused(error: unknown): void {
  if (!(error instanceof WrongAnswer) || /HTTP 5\d\d|status (2|13|15)\b/.test(error.message)) throw error;
}

/** Opens with a timeout, and closes a connection that opens after it. */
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
