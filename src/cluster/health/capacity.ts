import { storageOf, type AccountInfo } from '../nats/account-limits.ts';
import { PROBE_REPLICAS } from './capacity-probe.ts';
import type { ServersReading } from './servers.ts';

/** The servers tell JetStream's leader their usage at least this often, so a probe's answer may be this old. */
const PROBE_AGE_MS_MAX = 30_000;
/** The pause between probes while space is low or the limit is unknown. NATS logs a few warnings for each. */
const PROBE_PAUSE_MS = 30_000;

/** One limit on storage, in bytes of one replica. */
export interface Capacity {
  readonly limitBytes: number;
  readonly freeBytes: number;
  /** The value comes from an account's usage on several servers, which misses the latest writes. */
  readonly isDelayed: boolean;
}

export interface CapacityParts {
  readonly readAccount: () => Promise<AccountInfo>;
  readonly readServers: () => Promise<ServersReading>;
  /** The servers that hold this cluster's streams. Empty until they are known. */
  readonly holders: () => readonly string[];
  readonly isClustered: () => boolean;
  readonly probeCluster: () => Promise<number | undefined>;
  readonly probeServer: () => Promise<number | undefined>;
  /** Whether `NATS_MAX_BYTES` is set. NATS has then reserved the journals' space, and a probe would count it as used. */
  readonly isReserved: boolean;
  readonly replicas: number;
  readonly monotonicMs: () => number;
}

/** Reads the limits of the account and of the servers, and probes for the servers' limit if it can see neither. */
export class CapacityReader {
  readonly #parts: CapacityParts;
  #probedLimitBytes: number | undefined;
  #lastProbe = { atMs: -Infinity, freeBytes: 0 };
  /** The usage since the last reading that is older than `PROBE_AGE_MS_MAX`. */
  readonly #usage: { readonly atMs: number; readonly bytes: number }[] = [];

  constructor(parts: CapacityParts) {
    this.#parts = parts;
  }

  /** Returns no limits if none can be seen, and rejects if NATS does not answer. */
  async read(isLow: boolean): Promise<readonly Capacity[]> {
    const { readAccount, readServers, replicas, isReserved } = this.#parts;
    const [account, { reports }] = await Promise.all([readAccount(), readServers()]);
    const holders = this.#parts.holders();
    const isDelayed = replicas > 1;
    const known = reports
      .filter(({ name }) => holders.length === 0 || holders.includes(name))
      .map(({ limitBytes, usedBytes }) => ({
        limitBytes,
        freeBytes: limitBytes - usedBytes,
        isDelayed: false,
      }));
    const inAccount = storageOf(account, replicas);
    if (inAccount !== undefined) known.push({ ...inAccount, isDelayed });
    if (known.length > 0 || isReserved || (account.reserved_storage ?? 0) > 0) return known;
    const usedBytes = Math.ceil(account.storage / replicas);
    const limitBytes = await this.#probedLimit(usedBytes, isLow);
    return limitBytes === undefined ? [] : [{ limitBytes, freeBytes: limitBytes - usedBytes, isDelayed }];
  }

  async #probedLimit(usedBytes: number, isLow: boolean): Promise<number | undefined> {
    const { isClustered, holders, replicas, monotonicMs } = this.#parts;
    // The account's usage says how full a server is only if every server has every stream.
    if (isClustered() && (replicas < 3 || replicas >= PROBE_REPLICAS || holders().length !== replicas))
      return undefined;
    const atMs = monotonicMs();
    this.#usage.push({ atMs, bytes: usedBytes });
    while ((this.#usage[1]?.atMs ?? atMs) < atMs - PROBE_AGE_MS_MAX) this.#usage.shift();
    const before = this.#probedLimitBytes;
    const isDue =
      isLow || before === undefined
        ? atMs - this.#lastProbe.atMs >= PROBE_PAUSE_MS
        : before - usedBytes < this.#lastProbe.freeBytes / 2;
    if (!isDue) return before;
    const limitBytes = (await this.#probe(usedBytes).catch(() => undefined)) ?? before;
    this.#lastProbe = { atMs, freeBytes: (limitBytes ?? 0) - usedBytes };
    this.#probedLimitBytes = limitBytes;
    return limitBytes;
  }

  async #probe(usedBytes: number): Promise<number | undefined> {
    const { isClustered, probeServer, probeCluster } = this.#parts;
    if (!isClustered()) {
      // Ignore a limit that is not above the usage. Other accounts' reservations lower the probe's answer, although NATS
      // does not enforce them.
      const limitBytes = await probeServer();
      return limitBytes !== undefined && limitBytes > usedBytes ? limitBytes : undefined;
    }
    const freeBytes = await probeCluster();
    if (freeBytes === undefined) return undefined;
    // The probe's answer may be based on any of the recent usages, so it gives a range of limits. Keep the known limit if it
    // is in that range, and otherwise take the nearest end.
    const limits = this.#usage.map(({ bytes }) => freeBytes + bytes);
    return Math.min(Math.max(this.#probedLimitBytes ?? 0, Math.min(...limits)), Math.max(...limits));
  }
}
