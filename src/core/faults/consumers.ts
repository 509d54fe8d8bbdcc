import type { Clock } from '../../base/clock.ts';
import type { ChannelName } from '../channel-name.ts';
import type { ConsumerQuery, FindConsumers, SeenConsumer } from '../ports/consumers.ts';
import type { InjectedFault } from '../ports/faults.ts';
import type { FaultSubject } from './fault-reports.ts';
import type { FaultScope } from './fault-scope.ts';
import type { Outage } from './outage.ts';
import { CutOff } from './cut-off.ts';
import { nextTurn } from '../../base/turn.ts';

/** The channels whose latest poll is remembered. The oldest goes first. */
const POLLED_CHANNELS_MAX = 1_000;

/** A consumer, stream or long poll that is waiting for messages. */
export interface Listener {
  readonly subject: FaultSubject;
  readonly end: (fault: InjectedFault) => void;
}

/** The clients that ask queues and logs for messages. Every such call passes the faults, and none of the broker's own does. */
export class Consumers {
  readonly listeners = new Set<Listener>();
  readonly #polledAt = new Map<ChannelName, number>();
  #regulars = new Set<ChannelName>();
  /** By real name: the channels that have had no consumer since the test disconnected one. */
  readonly #cutOff = new Map<ChannelName, CutOff>();
  /** The faults that are closing a connection right now. */
  #closings = 0;
  readonly #outage: Outage;
  readonly #protocols: { readonly owns: (name: string) => boolean; readonly find: FindConsumers }[] = [];
  readonly #scope: FaultScope;
  readonly #realTime: Clock;
  /** Of live events, commands and queries. */
  readonly #findSubscribers: FindConsumers;

  constructor(scope: FaultScope, realTime: Clock, findSubscribers: FindConsumers, outage: Outage) {
    this.#findSubscribers = findSubscribers;
    this.#scope = scope;
    this.#realTime = realTime;
    this.#outage = outage;
    outage.follow(async (mode) => {
      if (mode !== undefined) for (const channel of this.#polledAt.keys()) this.#noteCutOff(channel);
    });
  }

  add(listener: Listener): void {
    this.listeners.add(listener);
    this.#noteReturn(listener.subject.resource);
  }

  remove(listener: Listener): void {
    if (!this.listeners.delete(listener) || listener.subject.resourceKind === 'events') return;
    if (this.#closings > 0 || this.#outage.mode !== undefined) this.#noteCutOff(listener.subject.resource);
  }

  /**
   * Call this when a fault is about to close a connection. The closing ends all the connection's consumers within two turns,
   * whichever channels they read.
   */
  noteClosing(): void {
    this.#closings++;
    void nextTurn()
      .then(nextTurn)
      .then(() => this.#closings--);
  }

  /** For a reset: whether the test has disconnected a consumer of the channel, which may still return. */
  isCutOff(channel: ChannelName): boolean {
    return this.#cutOff.get(channel)?.mayReturn(this.#realTime.now()) === true;
  }

  #noteCutOff(name: ChannelName): void {
    const channel = this.#scope.realName(name);
    const mayBeTheTest = this.#polledAt.has(name) && !this.isRegular(channel);
    if (!mayBeTheTest && this.#cutOff.size < POLLED_CHANNELS_MAX) this.#cutOff.set(channel, new CutOff());
  }

  #noteReturn(name: ChannelName): void {
    if (this.#cutOff.size > 0) this.#cutOff.delete(this.#scope.realName(name));
  }

  /** Lets a protocol say who consumes the channels that it owns. */
  describe(owns: (name: string) => boolean, find: FindConsumers): void {
    this.#protocols.push({ owns, find });
  }

  notePoll(channel: ChannelName): void {
    this.#noteReturn(channel);
    this.#polledAt.delete(channel);
    if (this.#polledAt.set(channel, this.#realTime.now()).size > POLLED_CHANNELS_MAX)
      this.#polledAt.delete(this.#polledAt.keys().next().value as ChannelName);
  }

  /** The queues and logs, by their real names, on which a client waits, is cut off, or has polled after the real time `since`. */
  channels(since: number): Set<ChannelName> {
    const names = [
      ...[...this.listeners].flatMap(({ subject }) =>
        subject.resourceKind === 'events' ? [] : [subject.resource],
      ),
      ...[...this.#polledAt].flatMap(([channel, at]) => (at > since ? [channel] : [])),
      ...[...this.#cutOff.keys()].filter((channel) => this.isCutOff(channel)),
    ];
    return new Set(
      names
        .filter((name) => !this.#protocols.some(({ owns }) => owns(name)))
        .map((name) => this.#scope.realName(name)),
    );
  }

  /**
   * Whether a reset or `find` has seen a consumer of the channel, and the channel has been asked for messages in every test
   * since. This is remembered because a polling consumer is invisible while it handles a message.
   */
  isRegular(channel: ChannelName): boolean {
    return this.#regulars.has(channel);
  }

  /** Call it at the end of a reset, with the real time at which that began. */
  forgetBefore(since: number): void {
    for (const channel of this.#cutOff.keys()) if (!this.isCutOff(channel)) this.#cutOff.delete(channel);
    const stillPolled = [...this.channels(0)].filter((channel) => this.#regulars.has(channel));
    this.#regulars = new Set([...this.channels(since), ...stillPolled]);
    for (const [channel, at] of this.#polledAt) if (at <= since) this.#polledAt.delete(channel);
  }

  /**
   * The consumers that match the query. Clients that poll without waiting cannot be told apart, so they count as one
   * consumer for each channel.
   */
  find(query: ConsumerQuery): SeenConsumer[] {
    const waiting = [...this.listeners].flatMap(({ subject }) =>
      subject.resourceKind === 'events' ? [] : [subject.resource],
    );
    const polled = [...this.#polledAt].flatMap(([channel, at]) =>
      at > query.since && !waiting.includes(channel) ? [channel] : [],
    );
    const channels = [...waiting, ...polled].filter(
      (name) => query.matches(this.#scope.realName(name)) && !this.#protocols.some(({ owns }) => owns(name)),
    );
    for (const name of channels)
      if (this.#polledAt.has(name) && this.#regulars.size < POLLED_CHANNELS_MAX)
        this.#regulars.add(this.#scope.realName(name));
    return [
      ...channels.map(() => ({})),
      ...this.#findSubscribers(query),
      ...this.#protocols.flatMap(({ find }) => find(query)),
    ];
  }
}
