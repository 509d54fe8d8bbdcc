import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Member } from '../contract.ts';
import { natsReasons, serversOf, syncReasons, type NatsReading, type ServerHealth } from './nats-reasons.ts';
import { nodeReasons } from './node-reasons.ts';
import { answerOf, no, unknown, type Reason } from './reason.ts';
import { isInSync, type StreamReading } from './replicas.ts';
import type { ServersReading } from './servers.ts';
import type { NatsStorage } from './storage.ts';

/**
 * The interval between readings of a healthy cluster that nobody watches. It is long, because a reading costs one request
 * for each stream.
 */
const POLL_MS = 45_000;
const POLL_SOON_MS = 5_000;
const STALE_MS = 60_000;
/** How long a replica may have been silent when a background reading begins. */
const SILENCE_MS_MAX = 2_000;
/** With fewer replicas, the loss of one leaves no majority. */
const REPLICAS_MIN = 3;
/**
 * The reasons that are logged as warnings. The others are normal while nodes start and stop, or are logged by the node that
 * finds them.
 */
const WARNED = new Set([
  'server-missing',
  'replica-lagging',
  'stream-unsafe',
  'sync-off',
  'sync-unseen',
  'storage-low',
  'storage-full',
]);

export interface ClusterHealth {
  readonly canLoseHost: ReturnType<typeof answerOf>;
  readonly reasons: readonly Reason[];
  readonly servers: readonly ServerHealth[];
  readonly freeBytes?: number;
  readonly ageMs?: number;
}

export interface MonitorParts {
  /** See `readStream`. */
  readonly readStreams: (heardAfterMs: number) => Promise<readonly StreamReading[]>;
  readonly readServers: () => Promise<ServersReading>;
  readonly storage: NatsStorage;
  readonly members: () => readonly Member[];
  /** Calls the other members, and returns the ids of those that do not answer. */
  readonly findSilentMembers: () => Promise<readonly string[]>;
  readonly partitions: number;
  readonly replicas: number;
  readonly clock: Clock;
  readonly monotonicMs: () => number;
  readonly log: Log;
}

interface Reading {
  readonly atMs: number;
  readonly reasons: readonly Reason[];
  readonly servers: readonly ServerHealth[];
  readonly silent: readonly string[];
}

/** Answers whether the cluster can lose a host right now, and logs each change once. See docs/adr/0073. */
export class HealthMonitor {
  readonly storage: NatsStorage;
  /** The servers that had a replica at the last reading in which every stream answered. */
  holders: readonly string[] = [];
  /** The `certificateExpiry` of the last `ServersReading` in which a server answered. */
  certificateExpiry = Infinity;
  readonly #parts: MonitorParts;
  #reading: Reading | undefined;
  #running = Promise.resolve();
  /** The check that waits for the running reading. All callers share it, so requests cannot multiply the work. */
  #nextCheck: Promise<void> | undefined;
  #timer: Timer | undefined;
  #isDueSoon = true;
  #isStopped = false;
  #warned = new Set<string>();
  #loggedAnswer: string | undefined;

  constructor(parts: MonitorParts) {
    this.#parts = parts;
    this.storage = parts.storage;
  }

  /** Warns about syncing before it resolves, unless this process has done so before. The streams are read in the background. */
  async start({ isRestart }: { readonly isRestart: boolean }): Promise<void> {
    const measured = this.storage.refresh();
    if (!isRestart) {
      this.#warn(syncReasons({ streams: [], servers: await this.#readServers() }), false);
      await measured;
    }
    this.#poll();
  }

  stop(): void {
    this.#isStopped = true;
    this.storage.stop();
    this.#timer?.cancel();
  }

  /** The answer from the last reading of NATS and the members' latest heartbeats. */
  current(): ClusterHealth {
    const { members, partitions, replicas, monotonicMs } = this.#parts;
    const ageMs = Math.round(monotonicMs() - (this.#reading?.atMs ?? -Infinity));
    const reading = ageMs <= STALE_MS ? this.#reading : undefined;
    const reasons = [
      ...nodeReasons(members(), partitions, reading?.silent ?? []),
      ...(reading?.reasons ?? [unknown('nats-unseen', 'This node has no recent reading of NATS')]),
    ];
    const freeBytes = this.storage.measuredBytes;
    if (freeBytes === undefined)
      reasons.push(unknown('storage-unseen', 'The free storage of NATS is unknown'));
    else if (freeBytes < this.storage.reserveBytes)
      reasons.push(
        no(
          'storage-low',
          "The storage of NATS is nearly full, so sends are refused. Drain or purge queues, or raise the servers' max_file_store or the account's max_file",
        ),
      );
    if (replicas < REPLICAS_MIN)
      reasons.push(
        no(
          'too-few-replicas',
          `NATS_REPLICAS is ${replicas}, but it takes ${REPLICAS_MIN} to survive the loss of a server`,
        ),
      );
    return {
      canLoseHost: answerOf(reasons),
      reasons,
      servers: reading?.servers ?? [],
      ...(freeBytes !== undefined && { freeBytes }),
      ...(reading && { ageMs }),
    };
  }

  /** Takes a reading in which only signs of life from after this call count. */
  check(): Promise<void> {
    if (this.#nextCheck === undefined) {
      this.#nextCheck = this.#running.then(() => {
        this.#nextCheck = undefined;
        return this.#read(0);
      });
      this.#running = this.#nextCheck;
    }
    return this.#nextCheck;
  }

  /** Brings the next reading forward, because something has changed or somebody is watching. */
  readSoon(): void {
    if (!this.#isDueSoon) this.#schedule(true);
  }

  /** Drops the last reading, because the connection to NATS was lost. */
  forget(): void {
    this.#reading = undefined;
    this.readSoon();
  }

  #poll(): void {
    this.#running = this.#running.then(() => this.#read(SILENCE_MS_MAX));
  }

  #schedule(isSoon: boolean): void {
    this.#timer?.cancel();
    this.#isDueSoon = isSoon;
    if (!this.#isStopped)
      this.#timer = this.#parts.clock.after(isSoon ? POLL_SOON_MS : POLL_MS, () => this.#poll());
  }

  async #read(silenceMsMax: number): Promise<void> {
    const { readStreams, findSilentMembers, monotonicMs, log } = this.#parts;
    this.#timer?.cancel();
    this.#isDueSoon = true;
    const atMs = monotonicMs();
    try {
      const [streams, servers, silent] = await Promise.all([
        readStreams(atMs - silenceMsMax),
        this.#readServers(),
        // Call the other nodes only for an explicit check. A background reading notices a dead node when its lease expires.
        silenceMsMax === 0 ? findSilentMembers() : [],
      ]);
      const nats = { streams, servers };
      if (streams.every(({ state }) => state !== 'leaderless'))
        this.holders = [...new Set(streams.flatMap(({ replicas }) => replicas.map(({ server }) => server)))];
      // A probe for the servers' limit needs the holders.
      if (this.storage.measuredBytes === undefined) await this.storage.refresh();
      this.#reading = { atMs, reasons: natsReasons(nats), servers: serversOf(nats), silent };
      if (!this.#isStopped) this.#logChanges(nats);
      this.#schedule(silent.length > 0 || !streams.every(isInSync));
    } catch (error) {
      log.error("Internal error while reading the cluster's health", { error });
      this.#reading = undefined;
      this.#schedule(false);
    }
  }

  async #readServers(): Promise<ServersReading> {
    const servers = await this.#parts.readServers();
    if (servers.reports.length > 0) this.certificateExpiry = servers.certificateExpiry ?? Infinity;
    return servers;
  }

  #logChanges({ streams, servers }: NatsReading): void {
    const { canLoseHost, reasons } = this.current();
    const led = streams.filter(({ state }) => state === 'led').length;
    if (led > 0 || servers.reports.length > 0) this.#warn(reasons, led === streams.length);
    if (canLoseHost === this.#loggedAnswer) return;
    this.#loggedAnswer = canLoseHost;
    const codes = [...new Set(reasons.map(({ code }) => code))];
    this.#parts.log.info(`Can this cluster lose a host: ${canLoseHost}`, { reasons: codes });
  }

  /**
   * Logs each new warning once. A warning is reported as ended only after a complete reading, because a partial reading may
   * have missed its cause.
   */
  #warn(reasons: readonly Reason[], isComplete: boolean): void {
    const { log } = this.#parts;
    const messages = new Set(reasons.filter(({ code }) => WARNED.has(code)).map(({ message }) => message));
    for (const message of messages) {
      if (!this.#warned.has(message)) log.warn(message);
      this.#warned.add(message);
    }
    if (!isComplete) return;
    for (const warning of this.#warned)
      if (!messages.has(warning)) log.info('A warning about NATS no longer applies', { warning });
    this.#warned = messages;
  }
}
