import { expect } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { nextTurn } from '../../../src/base/turn.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import type {
  Consumer,
  Delivery,
  DispatchMode,
  QueueSettings,
  Settlement,
} from '../../../src/core/queue-types.ts';
import type { MemoryImage } from '../../../src/journal/memory/index.ts';
import { forgetInside, inside, readLabel, type Inside, type Seen } from '../../support/core/inside.ts';
import { WatchedJournal } from '../../support/core/watched-journal.ts';
import { Promises } from './promises.ts';
import { TINY_PAGES } from '../../support/core/tiny-pages.ts';

const on = (name: string): ChannelName => name as ChannelName;
const LIMITS = { checkpointEveryBytes: 4096, cleanBelowShare: 0.6, cleanBytesPerRound: 8192 };
const LOG = on('events');
const COPIES = on('copies');
/** The ticks and clock steps within which all work in progress must finish. A rewind in small slices needs many. */
const PATIENCE = 400;

const DEDUP_MS = 500;
const REASONS = ['rejected', 'max-receives', 'expired', 'overflow'] as const;
const QUEUES: Readonly<Record<string, Partial<QueueSettings>>> = {
  one: { deadLetter: { target: { channel: on('dead') }, reasons: REASONS } },
  two: { deadLetter: { target: { route: 'test:dead' }, reasons: REASONS }, dedupWindowMs: DEDUP_MS },
  dead: {},
  keyed: { subChannelMarks: ['.g.'], expiredLeaseTo: 'origin' },
  short: { maxLength: 3, maxPriority: 3, deadLetter: { target: { channel: on('dead') }, reasons: REASONS } },
  copies: { subChannelMarks: ['.g.'] },
};
const CHANNELS = Object.keys(QUEUES).map(on);
/** The channels that messages are sent to. */
const ENTRANCES = ['one', 'two', 'dead', 'keyed.g.a', 'keyed.g.b', 'short'].map(on);

export interface PromiseStep {
  readonly do:
    | 'send'
    | 'append'
    | 'cold'
    | 'extend'
    | 'restart'
    | 'remake'
    | 'ackFormer'
    | 'consume'
    | 'grant'
    | 'cancel'
    | 'receive'
    | 'ack'
    | 'ackForGood'
    | 'nack'
    | 'reject'
    | 'move'
    | 'purge'
    | 'rewind'
    | 'tick'
    | 'hold'
    | 'commit'
    | 'release'
    | 'fail'
    | 'checkpoint'
    | 'crash';
  readonly pick: number;
  readonly count: number;
  readonly flag: boolean;
}

/**
 * Applies every possible operation, in any order, to messages that are dispatched before they are durable. It checks only the
 * broker's guarantees: a confirmed message exists exactly once until it is removed, a durably removed message never returns, new
 * messages arrive in order, and every call is answered once the disk works.
 */
export class PromisesRun {
  readonly #promises = new Promises();
  #clock = new ManualClock();
  #journal = new WatchedJournal({ extentBytes: 2048 });
  #broker!: OpenBroker;
  #serial = 0;
  #held = false;
  /** Since the broker last started. */
  #life = {};
  #deliveries: Delivery[] = [];
  /** Deliveries from before the recent restarts. Their consumers may still try to settle them. */
  readonly #former: Delivery[] = [];
  #consumers: Consumer[] = [];
  #outstanding = new Set<string>();
  #rewinds = 0;
  /** Queues that are about to be deleted and created again. */
  readonly #remade = new Set<ChannelName>();
  /** The events in the log whose append was confirmed. */
  readonly #events = new Set<string>();

  async start(image?: MemoryImage): Promise<void> {
    forgetInside();
    this.#life = {};
    this.#former.push(...this.#deliveries.splice(0));
    this.#consumers = [];
    this.#outstanding = new Set();
    this.#rewinds = 0;
    this.#remade.clear();
    this.#held = false;
    if (image !== undefined) this.#journal = new WatchedJournal({ image });
    this.#clock = new ManualClock(this.#clock.now() + 1);
    this.#broker = await openBroker({
      journal: this.#journal,
      clock: this.#clock,
      log: silentLog,
      // Some rewinds take many ticks.
      limits: {
        ...LIMITS,
        ...(this.#serial % 3 !== 1 && TINY_PAGES),
        rewindSliceMax: this.#serial % 2 === 0 ? 1000 : 2,
      },
    });
    this.#broker.registerRouter('test', (rest) => [{ channel: on(rest) }]);
    await this.#broker.change([
      { do: 'create-log', channel: LOG, ifMissing: true },
      ...CHANNELS.map((channel) => ({
        do: 'create-queue' as const,
        channel,
        settings: QUEUES[channel]!,
        ifMissing: true,
      })),
    ]);
    this.#broker.setFanOut(LOG, [{ queue: COPIES, route: copyOf }]);
  }

  async run(step: PromiseStep): Promise<void> {
    const channel = CHANNELS[step.pick % CHANNELS.length]!;
    switch (step.do) {
      case 'send':
        this.#send(step);
        break;
      case 'append':
        this.#append(step);
        break;
      case 'cold':
        this.#journal.cold = !this.#journal.cold;
        break;
      case 'ackFormer':
        this.#ackFormer(step);
        break;
      case 'restart':
        await this.#restart();
        break;
      case 'consume':
        this.#consume(channel, step);
        break;
      case 'grant':
        this.#consumers[step.pick % Math.max(1, this.#consumers.length)]?.grant(step.count);
        break;
      case 'cancel':
        for (const consumer of this.#consumers.splice(step.pick % Math.max(1, this.#consumers.length), 1))
          consumer.cancel();
        break;
      case 'receive':
        this.#receive(channel, step);
        break;
      case 'purge':
        this.#purge(channel);
        // In the same moment.
        if (step.flag) this.#send(step);
        break;
      case 'remake':
        this.#remake(step.flag ? on('short') : on('keyed'));
        break;
      case 'rewind':
        this.#rewind(channel);
        break;
      case 'tick':
        this.#clock.advance(100 * step.count);
        break;
      case 'hold':
        this.#held = true;
        this.#journal.faults.holdCommits = true;
        break;
      case 'commit':
        this.#journal.memory.commit(step.count);
        break;
      case 'release':
        this.#release();
        break;
      case 'fail':
        this.#journal.faults.failNextGroup = new BrokerError('unavailable', 'no space');
        this.#journal.memory.commit();
        this.#journal.faults.failNextGroup = undefined;
        break;
      case 'checkpoint':
        this.#expect('a checkpoint', this.#broker.checkpoint());
        break;
      case 'crash':
        await this.#crash(step.pick);
        break;
      default:
        this.#settle(step);
    }
    if (step.flag) await nextTurn();
    if (!this.#held) await this.#calm();
    if (step.flag || !this.#held) this.#broker.checkInvariants();
  }

  /** A caller waits for this, and must get an answer once the disk works again. */
  #expect(what: string, done: Promise<unknown>): void {
    const name = `${what} ${String(++this.#serial)}`;
    const outstanding = this.#outstanding;
    outstanding.add(name);
    const end = (): void => void outstanding.delete(name);
    done.then(end, end);
  }

  #send({ pick, count, flag }: PromiseStep): void {
    const life = this.#life;
    const messages = Array.from({ length: 1 + (count % 2) }, (_, i) => {
      const text = `m${String(++this.#serial)}`;
      const channel = ENTRANCES[(pick + i) % ENTRANCES.length]!;
      const delayMs = pick % 5 === 0 && !channel.startsWith('keyed') ? 150 * count : 0;
      const expirationMs = pick % 7 === 0 ? 100 * count : 0;
      this.#promises.sending(text, {
        notBefore: delayMs > 0 ? this.#clock.now() + delayMs : 0,
        mayExpire: expirationMs > 0,
      });
      if (!this.#stays(channel)) this.#promises.ending(text);
      const policy = { delayMs, ...(expirationMs > 0 && { expirationMs }) };
      const body = Buffer.from(`${text}:`.padEnd(40 + (pick % 100), '.'));
      const dedupId = channel === on('two') && pick % 2 === 0 ? `id ${String(pick % 6)}` : undefined;
      return { text, message: { channel, body, policy, priority: pick % 4, dedupId, id: text } };
    });
    const acks =
      pick % 6 === 1 ? this.#deliveries.splice(0, count).filter((one) => this.#broker.holds(one)) : [];
    const acked = acks.map(({ message }) => readLabel(message.body));
    for (const text of acked) this.#promises.ending(text);
    const sent = this.#broker.send(
      messages.map(({ message }) => message),
      acks.length > 0
        ? { form: 'move', allOrNothing: false, onlyAsLeader: false, acks }
        : { form: 'send', early: pick % 8 !== 0 },
    );
    this.#expect('a send', sent);
    sent.then(
      (outcomes) => {
        if (life !== this.#life) return;
        outcomes.forEach((outcome, i) => {
          if (!outcome.ok && outcome.error.kind === 'not-found') return;
          expect(outcome.ok).toBe(true);
          const { text } = messages[i]!;
          if (outcome.ok && outcome.duplicate) this.#promises.repeated(text, outcome.id);
          else this.#promises.confirmed(text);
        });
        for (const text of acked) this.#promises.ended(text);
      },
      () => undefined,
    );
    if (flag) this.#settle({ do: 'ack', pick, count, flag });
  }

  /** Appends events whose copies go to a message group or to the queue itself. */
  #append({ pick, count }: PromiseStep): void {
    const life = this.#life;
    const texts = Array.from({ length: count }, () => `e${String(++this.#serial)}`);
    for (const text of texts) this.#promises.sending(text);
    const body = (text: string): Buffer => Buffer.from(`${text}:`.padEnd(40 + (pick % 100), '.'));
    const appended = this.#broker.append(texts.map((text) => ({ channel: LOG, body: body(text) })));
    this.#expect('an append', appended);
    appended.then(
      () => {
        if (life !== this.#life) return;
        for (const text of texts) {
          this.#promises.confirmed(text);
          this.#events.add(text);
        }
      },
      () => undefined,
    );
  }

  #take(deliveries: readonly Delivery[], auto: boolean, newest?: Map<string, number>): void {
    this.#promises.handed(deliveries, auto, this.#clock.now(), newest);
    if (!auto) this.#deliveries.push(...deliveries);
  }

  #dispatchMode({ pick, flag }: PromiseStep): DispatchMode {
    if (flag) return { kind: 'lease', leaseMs: 0 };
    return pick % 3 === 0 ? { kind: 'auto' } : { kind: 'lease', leaseMs: 200 };
  }

  #consume(channel: ChannelName, step: PromiseStep): void {
    if (!this.#stays(channel)) return;
    const life = this.#life;
    const dispatchMode = this.#dispatchMode(step);
    const newest = new Map<string, number>();
    this.#consumers.push(
      this.#broker.consume({
        channel,
        dispatchMode,
        credit: 2 * step.count,
        early: step.pick % 8 !== 0,
        onDeliveries: (deliveries) => {
          if (life === this.#life) this.#take(deliveries, dispatchMode.kind === 'auto', newest);
        },
        onCancel: () => undefined,
      }),
    );
  }

  #receive(channel: ChannelName, step: PromiseStep): void {
    const life = this.#life;
    const dispatchMode = this.#dispatchMode(step);
    const received = this.#broker.receive({ channel, max: step.count, waitMs: 0, dispatchMode });
    this.#expect('a receive', received);
    received.then(
      (deliveries) => {
        if (life === this.#life) this.#take(deliveries, dispatchMode.kind === 'auto');
      },
      () => undefined,
    );
  }

  #settle(step: PromiseStep): void {
    const life = this.#life;
    const tokens = this.#deliveries.splice(
      step.pick % Math.max(1, this.#deliveries.length),
      Math.ceil(step.count / 2),
    );
    if (tokens.length === 0) return;
    const settlement = settlementOf(step);
    // A message that another holder has leased since cannot be settled with this token.
    const held = tokens.filter((token) => this.#broker.holds(token));
    if (settlement.kind === 'extend') this.#deliveries.push(...tokens);
    // A message that is rejected in a queue without a dead-letter target is dropped.
    const ended = held.filter(
      ({ channel }) => settlement.kind === 'ack' || (step.do === 'reject' && !hasDeadLetters(channel)),
    );
    const own = ended.map(({ message }) => readLabel(message.body));
    for (const text of own) this.#promises.ending(text);
    const settled = this.#broker.settle({ tokens, settlement, durable: step.do === 'ackForGood' });
    this.#expect(step.do, settled);
    settled.then(
      () => {
        if (step.do !== 'ackForGood' || life !== this.#life) return;
        for (const text of own) this.#promises.ended(text);
      },
      () => undefined,
    );
  }

  /** The holder of a delivery has not noticed that the broker restarted. */
  #ackFormer({ pick, count }: PromiseStep): void {
    const tokens = this.#former.splice(pick % Math.max(1, this.#former.length), count);
    for (const { message } of tokens) this.#promises.ending(readLabel(message.body));
    this.#expect('an ack', this.#broker.settle({ tokens, settlement: { kind: 'ack' } }));
  }

  #purge(channel: ChannelName): void {
    // It would wait for a rewind, and take what comes meanwhile.
    if (this.#rewinds > 0) return;
    this.#promises.endingAllOf(channel, inside(this.#journal.memory).messages);
    this.#expect('a purge', this.#broker.purge(channel, { ready: true, delayed: true, inFlight: true }));
  }

  /** Deletes a queue and creates another with the same name. */
  #remake(channel: ChannelName): void {
    if (this.#remade.has(channel)) return;
    this.#remade.add(channel);
    this.#promises.endingAllOf(channel, inside(this.#journal.memory).messages);
    const life = this.#life;
    const broker = this.#broker;
    const settings = QUEUES[channel]!;
    const change = async (): Promise<void> => {
      await broker.change([{ do: 'delete-queue', channel }]).catch(() => undefined);
      // The creation is retried if the disk refused it.
      while (life === this.#life && broker.queueStats(channel) === undefined)
        await broker.change([{ do: 'create-queue', channel, settings, ifMissing: true }]).catch(nextTurn);
    };
    const remade = change().finally(() => {
      if (life === this.#life) this.#remade.delete(channel);
    });
    this.#expect('another queue', remade);
  }

  /** Whether a queue exists and is not being deleted. */
  #stays(channel: ChannelName): boolean {
    return ![...this.#remade].some((base) => channel.startsWith(base));
  }

  #rewind(queue: ChannelName): void {
    const rewound = this.#broker.rewind({
      queue,
      log: queue === COPIES ? LOG : undefined,
      wants: (_sequence, _storedAt, held) => held,
      route: copyOf,
      keeps: () => true,
      restoreMax: 10,
    });
    this.#rewinds++;
    const life = this.#life;
    const end = (): void => {
      if (life === this.#life) this.#rewinds--;
    };
    rewound.then(end, end);
    this.#expect('a rewind', rewound);
  }

  #release(): void {
    this.#held = false;
    this.#journal.faults.holdCommits = false;
    this.#journal.memory.commit();
  }

  /** Lets the disk work until all operations have finished, and checks that the counters match the messages. */
  async #calm(): Promise<void> {
    for (let i = 0; i < PATIENCE; i++) {
      await nextTurn();
      // An entry that must be rewritten cannot be read until it is.
      if (this.#outstanding.size === 0 && inside(this.#journal.memory).problems.length === 0) break;
      this.#clock.advance(5);
    }
    if (this.#outstanding.size > 0) expect.fail(`nobody answered ${[...this.#outstanding].join(', ')}`);
    const { problems, messages } = inside(this.#journal.memory);
    expect(problems).toEqual([]);
    this.#promises.check(messages);
    await this.#checkLog(messages);
  }

  /** Whose copies are left is known by the log. */
  async #checkLog(messages: readonly Seen[]): Promise<void> {
    const events = await this.#broker.readLog({ channel: LOG, fromSequence: 1, max: 10_000 });
    const texts = events.map(({ message }) => readLabel(message.body));
    for (const text of this.#events) if (!texts.includes(text)) expect.fail(`${text} left the log`);
    expect(new Set(texts).size).toBe(texts.length);
    const { runs } = await this.#broker.copiesLeft(COPIES, LOG);
    const left: string[] = [];
    for (let i = 0; i < runs.length; i += 2)
      for (let s = runs[i]!; s < runs[i]! + runs[i + 1]!; s++) left.push(texts[s - 1]!);
    const copies = messages.filter(({ channel }) => channel.startsWith(COPIES)).map(({ text }) => text);
    expect(left.sort()).toEqual(copies.sort());
  }

  /** Restarts the broker, which must recover the same state. */
  async #restart(): Promise<void> {
    this.#release();
    await this.#calm();
    // Once this is confirmed, everything before it is durable.
    const nothing = { channel: on('one'), sequence: 0, attempt: 0 };
    await this.#broker.settle({ tokens: [nothing], settlement: { kind: 'ack' }, durable: true });
    const before = inside(this.#journal.memory);
    await this.start(this.#journal.crash(0));
    const after = inside(this.#journal.memory);
    // What is due is done at another moment; and leases that come back may be too many for a queue with a bound.
    const isDue = ({ deadline = Infinity, channel }: Seen): boolean =>
      deadline <= this.#clock.now() + 20 || channel === 'short';
    const due = new Set([...before.messages, ...after.messages].filter(isDue).map(({ text }) => text));
    const left = ({ messages }: Inside): string[] =>
      messages
        .filter(({ text }) => !due.has(text))
        .map(lasting)
        .sort();
    expect(left(after)).toEqual(left(before));
    const known = ({ dedup }: Inside): string[] =>
      [...(dedup.get('two') ?? [])]
        .filter(([, { at }]) => at + DEDUP_MS > this.#clock.now())
        .map(([id, { sequence }]) => `${id} ${String(sequence)}`);
    expect(known(after)).toEqual(known(before));
  }

  async #crash(seed: number): Promise<void> {
    await this.start(this.#journal.crash(seed));
    await nextTurn();
    this.#promises.afterCrash(inside(this.#journal.memory).messages);
  }

  /** After everything is consumed, nothing may be left. */
  async finish(): Promise<void> {
    this.#release();
    await this.#calm();
    for (const consumer of this.#consumers) consumer.cancel();
    this.#consumers = [];
    await this.#broker.close();
    this.#promises.check(inside(this.#journal.memory).messages);
    await this.start(this.#journal.memory.image());
    this.#promises.check(inside(this.#journal.memory).messages);
    for (const channel of CHANNELS) {
      const purged = this.#broker.purge(channel, { ready: true, delayed: true, inFlight: true });
      await purged;
    }
    await this.#broker.change([{ do: 'delete-log', channel: LOG }]);
    expect(this.#broker.stats()).toMatchObject({ messages: 0, liveBytes: 0 });
    await this.#broker.close();
  }
}

function hasDeadLetters(channel: ChannelName): boolean {
  return QUEUES[channel]?.deadLetter !== undefined;
}

/** A message's expected state after a restart. Leases without expiry are requeued. */
function lasting({ state, deadline, ...seen }: Seen): string {
  const endless = state === 'inFlight' && deadline === undefined;
  if (!endless) return JSON.stringify({ ...seen, state, deadline });
  return JSON.stringify({
    ...seen,
    state: 'ready',
    deadline: seen.expiresAt > 0 ? seen.expiresAt : undefined,
  });
}

function copyOf({ body }: { readonly body: Uint8Array }): ChannelName {
  const number = Number(readLabel(body).slice(1));
  return number % 3 === 0 ? COPIES : on(`${COPIES}.g.${String(number % 3)}`);
}

function settlementOf({ do: kind, flag, count }: PromiseStep): Settlement {
  if (kind === 'nack') return { kind, to: flag ? 'origin' : 'tail', ...(count === 3 && { delayMs: 100 }) };
  if (kind === 'extend') return { kind, leaseMs: 100 * count };
  if (kind === 'reject') return { kind };
  return kind === 'move' ? { kind, channel: on('dead') } : { kind: 'ack' };
}
