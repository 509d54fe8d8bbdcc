import { utf8 } from '../../base/bytes.ts';
import { tryParseObject } from '../../base/json.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Bus, Coordinator, Member, MemberAbout } from '../contract.ts';
import { JUMP_MS, type MessageClock } from './message-clock.ts';

const SERVICE = 'clock';
/**
 * A sample with a slower round trip is discarded. A sample is therefore wrong by at most half of this time, however long a
 * message or a process was held up.
 */
const ROUND_TRIP_MS_MAX = 1_000;
/** How often each other node's clock is sampled. This only has to catch drift, because a node reports its own jumps at once. */
const SAMPLE_EVERY_MS = 60_000;

/** A request and its reply. Nodes of other versions read these fields. */
interface Reading {
  readonly machineMs: number;
  /** The sender's message time, if the cluster has agreed on it. */
  readonly agreedMs: number | undefined;
}

interface Peer {
  /** Its last reply, with the monotonic time in the middle of the round trip. */
  sample?: Reading & { readonly at: number };
  dueAt: number;
  isAsking: boolean;
}

/** Other clocks, each as the ms by which it is ahead of this machine's. */
export interface Offsets {
  readonly peers: readonly number[];
  /** The number of nodes that have a vote, but have not answered. */
  readonly silent: number;
  readonly nats: number | undefined;
  /** The message time of a node that has the cluster's agreed time. */
  readonly agreed: number | undefined;
  /** The latest agreed time in any heartbeat. However stale that is, the true time is not earlier. */
  readonly floor: number;
}

interface SampleParts {
  readonly coordinator: Coordinator;
  readonly bus: Pick<Bus, 'request' | 'serve'>;
  readonly clock: MessageClock;
  readonly agreedMs: () => number | undefined;
  readonly changed: () => void;
}

/** Measures the clocks of the other nodes, and of the NATS server that stores the heartbeats. This node's heartbeats drive it. */
export class ClockSamples {
  readonly #parts: SampleParts;
  readonly #stops: readonly ((() => void) | undefined)[];
  #peers = new Map<string, Peer>();
  #natsOrigin: number | undefined;
  #floorMs = -Infinity;
  #jumps: number;
  #jumpedAt = -Infinity;
  #isClosed = false;

  constructor(parts: SampleParts) {
    const { coordinator, bus, clock } = parts;
    this.#parts = parts;
    this.#jumps = clock.jumps;
    this.#stops = [
      bus.serve(SERVICE, { request: (from, body) => Promise.resolve(this.#answer(from, body)) }),
      coordinator.watchOwnHeartbeats?.((about, storedAt) => this.#onHeartbeat(about, storedAt)),
    ];
  }

  /** The offsets now. Samples from before a jump are dropped, because the monotonic clock may have stopped while the machine slept. */
  offsets(): Offsets {
    const { clock, coordinator } = this.#parts;
    const machineMs = clock.now() - clock.correctionMs;
    if (clock.jumps !== this.#jumps) {
      this.#jumps = clock.jumps;
      this.#jumpedAt = clock.monotonicMs();
      this.#natsOrigin = undefined;
      this.#peers.clear();
    }
    // Commands such as `polymq store` report no clock, and have no vote.
    const voters = coordinator
      .members()
      .filter(({ id, about }) => id !== coordinator.self.id && about?.['monotonicMs'] !== undefined);
    // Sample all nodes again when a new node appears. It may be the restart of a node that is still listed, and that host
    // would otherwise have two votes.
    if (voters.some(({ id }) => !this.#peers.has(id))) this.#peers.clear();
    this.#peers = new Map(
      voters.map(({ id }) => [id, this.#peers.get(id) ?? { dueAt: -Infinity, isAsking: false }]),
    );
    this.#floorMs = Math.max(this.#floorMs, ...voters.map(({ about }) => Number(about?.['agreedMs']) || 0));
    const samples = [...this.#peers.values()].flatMap(({ sample }) => sample ?? []);
    const [agreed] = samples.flatMap(({ agreedMs, at }) =>
      agreedMs === undefined ? [] : agreedMs - at - clock.origin,
    );
    return {
      peers: samples.map((sample) => sample.machineMs - sample.at - clock.origin),
      silent: voters.length - samples.length,
      nats: this.#natsOrigin === undefined ? undefined : this.#natsOrigin - clock.origin,
      agreed,
      floor: this.#floorMs - machineMs,
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const stop of this.#stops) stop?.();
  }

  #onHeartbeat(about: MemberAbout, storedAt: number): void {
    const now = this.#parts.clock.monotonicMs();
    const sentAt = Number(about['monotonicMs']);
    if (sentAt > this.#jumpedAt && now - sentAt <= ROUND_TRIP_MS_MAX)
      this.#natsOrigin = storedAt - (sentAt + now) / 2;
    this.#parts.changed();
    for (const [id, peer] of this.#peers) if (!peer.isAsking && peer.dueAt <= now) void this.#ask(id, peer);
  }

  async #ask(id: string, peer: Peer): Promise<void> {
    const { bus, clock, changed } = this.#parts;
    const sentAt = clock.monotonicMs();
    peer.isAsking = true;
    peer.dueAt = sentAt + SAMPLE_EVERY_MS;
    const reading = await bus
      .request({ id }, SERVICE, this.#ownReading(), ROUND_TRIP_MS_MAX)
      .then(decodeReading)
      .catch(() => undefined);
    const now = clock.monotonicMs();
    peer.isAsking = false;
    if (reading === undefined || now - sentAt > ROUND_TRIP_MS_MAX) peer.dueAt = now;
    else peer.sample = { ...reading, at: (sentAt + now) / 2 };
    if (!this.#isClosed) changed();
  }

  /**
   * Answers with this node's reading. An unexpected time in the request is not used as a sample, because the request may
   * have been delayed. It only causes a new measurement.
   */
  #answer(from: Member, body: Uint8Array): Uint8Array {
    const { machineMs } = decodeReading(body);
    const peer = this.#peers.get(from.id);
    if (peer?.sample !== undefined) {
      const expectedMs = peer.sample.machineMs + this.#parts.clock.monotonicMs() - peer.sample.at;
      if (Math.abs(machineMs - expectedMs) > JUMP_MS) peer.dueAt = -Infinity;
    }
    return this.#ownReading();
  }

  #ownReading(): Uint8Array {
    const { clock, agreedMs } = this.#parts;
    const reading: Reading = { machineMs: clock.machine.now(), agreedMs: agreedMs() };
    return Buffer.from(JSON.stringify(reading));
  }
}

function decodeReading(bytes: Uint8Array): Reading {
  const { machineMs, agreedMs } = tryParseObject(utf8(bytes, 0, bytes.length)) ?? {};
  if (typeof machineMs !== 'number')
    throw new BrokerError('invalid-argument', "Another node's clock reading has no time");
  return { machineMs, agreedMs: typeof agreedMs === 'number' ? agreedMs : undefined };
}
