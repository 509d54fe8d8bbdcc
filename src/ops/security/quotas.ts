import type { Socket } from 'node:net';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import {
  QuotaExceeded,
  type Direction,
  type RateEntry,
  type Pause,
  type Quota,
  type Quotas,
  type Sent,
} from '../../connectors/kit/quotas/quota.ts';
import type { Broker } from '../../core/broker-api.ts';
import { hasQuotas, type QuotasConfig } from '../config/quotas.ts';
import { ByteRateTable, type ByteLimit } from './byte-rates.ts';
import { RecentRefusals } from './recent-refusals.ts';
import { eventsOf } from '../../transport/net/connection-scope.ts';

/** A user who has been idle may send this much time's worth at once. */
const BURST_MS = 1_000;
/** A request that would have to wait longer is refused. Clients' timeouts are longer than this. */
const REQUEST_WAIT_MS_MAX = 2_000;
/** What a user sends beyond this much time's worth is forgiven, so that one large batch cannot stop the user for hours. */
const DEBT_MS_MAX = 60_000;
/** The users whose sends are remembered. The one who has been idle longest is forgotten first. */
const SENDERS_MAX = 10_000;
/** Each request of a connection may name another user. It counts for the latest ones. */
const USERS_PER_CONNECTION_MAX = 16;
/** Each user and action is logged once in this time, up to a number of lines. */
const LOG_INTERVAL_MS = 60_000;
const LOG_LINES_MAX = 50;

interface Limits extends Pick<QuotasConfig, 'connections' | 'messagesPerSecond'> {
  readonly byteLimits: readonly ByteLimit[];
  /** The lowest of `byteLimits`, or Infinity. */
  readonly bytesPerSecond: number;
}

export type QuotaAction = 'slowed' | 'refused_send' | 'refused_connection';

/** The time until which each sender has used up a rate. A new rate begins without debt. */
class Usage {
  readonly #senders = new Map<string, { readonly rate: number; readonly until: number }>();

  until(sender: string, rate: number): number {
    const used = this.#senders.get(sender);
    return used?.rate === rate ? used.until : -Infinity;
  }

  add(sender: string, rate: number, amount: number, now: number): void {
    if (rate === Infinity) return;
    const from = Math.max(this.until(sender, rate), now - BURST_MS);
    this.#senders.delete(sender);
    this.#senders.set(sender, { rate, until: Math.min(from + (amount / rate) * 1000, now + DEBT_MS_MAX) });
    if (this.#senders.size > SENDERS_MAX) this.#senders.delete(this.#senders.keys().next().value ?? '');
  }
}

/** Counts each user's connections and sends on this node. */
export class UserQuotas implements Quotas {
  readonly actions: Record<QuotaAction, number> = { slowed: 0, refused_send: 0, refused_connection: 0 };
  readonly refusals = new RecentRefusals();
  readonly #defaults: QuotasConfig;
  readonly #own: ReadonlyMap<string, QuotasConfig['users'][number]>;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #sockets = new Map<string, Set<Socket>>();
  readonly #usersOfSockets = new WeakMap<Socket, string[]>();
  readonly #rates: ByteRateTable;
  /** Cleared when a stored rate changes. */
  readonly #quotas = new Map<string, Quota | undefined>();
  #version = 0;
  /** By user. */
  readonly #messages = new Usage();
  /** By account. */
  readonly #bytes = new Usage();
  #logged = { until: -Infinity, keys: new Set<string>() };

  /** `clock` is real time. */
  constructor(config: QuotasConfig, clock: Clock, log: Log) {
    this.#defaults = config;
    this.#rates = new ByteRateTable(config);
    this.#own = new Map(config.users.map((one) => [one.name, one]));
    this.#clock = clock;
    this.#log = log;
  }

  get hasLimits(): boolean {
    return !this.#rates.isEmpty || hasQuotas(this.#defaults);
  }

  /** Until this is called, only the configured limits apply. */
  follow(broker: Broker): void {
    this.#rates.follow(broker, () => {
      this.#quotas.clear();
      this.#version++;
    });
  }

  byteRates(): readonly RateEntry[] {
    return this.#rates.list();
  }

  storedRates(subject: RateEntry['subject']): RateEntry['rates'] {
    return this.#rates.stored(subject);
  }

  changeRates(change: RateEntry, validateOnly: boolean): Promise<void> {
    return this.#rates.change(change, validateOnly);
  }

  of(user: string, application?: string, direction: Direction = 'send'): Quota | undefined {
    if (!this.hasLimits) return undefined;
    const key = `${direction} ${application?.length ?? ''} ${application ?? ''}${user}`;
    if (this.#quotas.size > SENDERS_MAX) this.#quotas.clear();
    if (!this.#quotas.has(key))
      this.#quotas.set(
        key,
        this.#quotaOf(user, () => this.#limitsOf(user, application, direction)),
      );
    return this.#quotas.get(key);
  }

  #limitsOf(user: string, application: string | undefined, direction: Direction): Limits {
    const limitOf = (name: 'connections' | 'messagesPerSecond'): number =>
      (direction === 'send' && (this.#own.get(user)?.[name] ?? this.#defaults[name])) || Infinity;
    const byteLimits = this.#rates.limitsOf(direction, user, application);
    return {
      connections: limitOf('connections'),
      messagesPerSecond: limitOf('messagesPerSecond'),
      byteLimits,
      bytesPerSecond: Math.min(...byteLimits.map(({ bytesPerSecond }) => bytesPerSecond)),
    };
  }

  /** A stream keeps its quota, which therefore follows the changes of its rate. */
  #quotaOf(user: string, readLimits: () => Limits): Quota | undefined {
    let limits = readLimits();
    let version = this.#version;
    const current = (): Limits => {
      if (version !== this.#version) limits = readLimits();
      version = this.#version;
      return limits;
    };
    const hasRate = Math.min(limits.messagesPerSecond, limits.bytesPerSecond) < Infinity;
    if (!hasRate && limits.connections === Infinity) return undefined;
    return {
      hasRate,
      messagesPerSecond: limits.messagesPerSecond,
      bytesPerSecond: limits.bytesPerSecond,
      connect: (socket, replaced) => this.#connect(user, limits.connections, socket, replaced),
      charge: (sent) => {
        this.#count(user, current(), sent);
        const waitMs = this.#waitMs(user, limits);
        if (waitMs > 0) this.#report('slowed', user, `${ratesOf(limits)} a second`);
        return waitMs;
      },
      pace: (sent) => this.#pace(user, current(), sent),
      admit: (sent) => {
        if (this.#waitMs(user, current()) <= REQUEST_WAIT_MS_MAX) return this.#pace(user, limits, sent);
        this.#report('refused_send', user, `${ratesOf(limits)} a second`);
        throw new QuotaExceeded(
          `The user '${user}' is over the quota of ${ratesOf(limits)} a second. Try again later`,
        );
      },
    };
  }

  #connect(user: string, max: number, socket: Socket, replaced?: Socket): void {
    if (max === Infinity || socket.destroyed) return;
    const sockets = this.#sockets.get(user) ?? new Set();
    if (sockets.has(socket)) return;
    const isReplacing = replaced !== undefined && sockets.has(replaced);
    if (sockets.size - Number(isReplacing) >= max) {
      this.#report('refused_connection', user, `${max} connections`);
      throw new QuotaExceeded(`The user '${user}' has reached the quota on connections, which is ${max}`);
    }
    this.#sockets.set(user, sockets.add(socket));
    const users = this.#usersOfSockets.get(socket) ?? [];
    this.#usersOfSockets.set(socket, users);
    if (users.push(user) === 1) eventsOf(socket).once('close', () => this.#release(socket, users));
    this.#release(socket, users.splice(0, users.length - USERS_PER_CONNECTION_MAX));
  }

  #release(socket: Socket, users: readonly string[]): void {
    for (const user of users) {
      const sockets = this.#sockets.get(user);
      sockets?.delete(socket);
      if (sockets?.size === 0) this.#sockets.delete(user);
    }
  }

  /** A send waits for the earlier ones only, so one that is larger than the quota still passes. */
  #pace(user: string, limits: Limits, sent: Sent): Pause {
    const waitMs = this.#waitMs(user, limits);
    this.#count(user, limits, sent);
    if (waitMs === 0) return undefined;
    this.#report('slowed', user, `${ratesOf(limits)} a second`);
    return new Promise((resolve) => this.#clock.after(waitMs, resolve));
  }

  #waitMs(user: string, limits: Limits): number {
    let until = this.#messages.until(user, limits.messagesPerSecond);
    for (const { account, bytesPerSecond } of limits.byteLimits)
      until = Math.max(until, this.#bytes.until(account, bytesPerSecond));
    return Math.max(0, Math.floor(until - this.#clock.now()));
  }

  #count(user: string, limits: Limits, sent: Sent): void {
    const now = this.#clock.now();
    this.#messages.add(user, limits.messagesPerSecond, sent.messages, now);
    for (const { account, bytesPerSecond } of limits.byteLimits)
      this.#bytes.add(account, bytesPerSecond, sent.bytes, now);
  }

  #report(action: QuotaAction, user: string, limit: string): void {
    this.refusals.note({ cause: action === 'slowed' ? 'quota-slows' : 'quota-refuses', user, detail: limit });
    this.actions[action]++;
    const now = this.#clock.now();
    if (now >= this.#logged.until) this.#logged = { until: now + LOG_INTERVAL_MS, keys: new Set() };
    const [{ keys }, key] = [this.#logged, `${action} ${user}`];
    if (keys.has(key) || keys.size === LOG_LINES_MAX) return;
    keys.add(key);
    this.#log.warn('A user has reached a quota of the settings QUOTAS_*, or a stored one', { user, action });
  }
}

function ratesOf({ messagesPerSecond: messages, bytesPerSecond: bytes }: Limits): string {
  return Object.entries({ messages, bytes })
    .filter(([, limit]) => limit < Infinity)
    .map(([unit, limit]) => `${limit} ${unit}`)
    .join(' and ');
}
