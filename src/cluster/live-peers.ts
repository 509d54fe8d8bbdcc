import { ByteReader, ByteWriter } from '../base/bytes.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { unlessLost } from '../base/unless-lost.ts';
import { BrokerError } from '../core/errors.ts';
import type { LivePeerHandlers, LivePeers } from '../core/ports/live-peers.ts';
import type { Bus, Coordinator, Member } from './contract.ts';

const SERVICE = 'live';
const NO_ANSWER = new Uint8Array(0);

/** Bounds of live traffic between two nodes. */
export const LIVE_PEER_LIMITS = {
  /** How long a batch may take to arrive. */
  timeoutMs: 5_000,
  /** Limit on the bytes queued behind the batch being sent. A single message is always accepted. */
  waitingBytesMax: 64 * 1024 * 1024,
} as const;

interface Waiting {
  readonly message: Uint8Array;
  readonly arrived: () => void;
  readonly lost: (error: unknown) => void;
}

interface Parts {
  readonly coordinator: Coordinator;
  readonly bus: Bus;
  readonly clusterClock: Clock;
  readonly log: Log;
}

/** Sends live messages over the bus, one batch at a time per member, to keep order and combine small ones. */
export class BusLivePeers implements LivePeers {
  readonly #coordinator: Coordinator;
  readonly #bus: Bus;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #queues = new Map<string, SendQueue>();
  #unwatch: (() => void) | undefined;
  #unserve: (() => void) | undefined;

  constructor(parts: Parts) {
    this.#clock = parts.clusterClock;
    this.#coordinator = parts.coordinator;
    this.#bus = parts.bus;
    this.#log = parts.log;
  }

  get self(): string {
    return this.#coordinator.self.id;
  }

  attach(handlers: LivePeerHandlers): void {
    // Detach an earlier broker that failed to open its journal.
    this.close();
    this.#unserve = this.#bus.serve(SERVICE, {
      request: async (from, body) => {
        for (const message of unpack(body)) handlers.message(from.id, message);
        return NO_ANSWER;
      },
    });
    const seen = (members: readonly Member[]): void => this.#see(members, handlers);
    const unwatch = this.#coordinator.watchMembers(seen);
    this.#unwatch = unwatch;
    // Defer, because the caller may not be ready for callbacks yet.
    queueMicrotask(() => {
      if (this.#unwatch === unwatch) seen(this.#coordinator.members());
    });
  }

  send(member: string, message: Uint8Array): Promise<void> {
    const queue = this.#queues.get(member);
    if (queue === undefined)
      return Promise.reject(new BrokerError('unavailable', `Node ${member} is not a member of the cluster`));
    return queue.send(message);
  }

  close(): void {
    this.#unwatch?.();
    this.#unserve?.();
    this.#unwatch = this.#unserve = undefined;
    for (const queue of this.#queues.values()) queue.close();
    this.#queues.clear();
  }

  #see(members: readonly Member[], handlers: LivePeerHandlers): void {
    const present = new Map(members.map((member) => [member.id, member]));
    present.delete(this.self);
    for (const [id, queue] of [...this.#queues]) {
      if (present.has(id)) continue;
      queue.close();
      this.#queues.delete(id);
      handlers.left(id);
    }
    for (const [id, member] of present) {
      if (this.#queues.has(id)) continue;
      this.#log.debug('Started exchanging live messages with a node', { member: id });
      this.#queues.set(id, new SendQueue(this.#bus, this.#clock, member));
      handlers.joined(id);
    }
  }
}

/** The send queue for one member. */
class SendQueue {
  readonly #bus: Bus;
  readonly #clock: Clock;
  readonly #member: Member;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #isSending = false;

  constructor(bus: Bus, clock: Clock, member: Member) {
    this.#clock = clock;
    this.#bus = bus;
    this.#member = member;
  }

  send(message: Uint8Array): Promise<void> {
    const isFull = this.#waitingBytes + message.byteLength > LIVE_PEER_LIMITS.waitingBytesMax;
    if (isFull && this.#waiting.length > 0) {
      return Promise.reject(
        new BrokerError('limit', `Too many live messages are waiting to be sent to node ${this.#member.id}`),
      );
    }
    return new Promise((arrived, lost) => {
      this.#waiting.push({ message, arrived, lost });
      this.#waitingBytes += message.byteLength;
      if (this.#isSending) return;
      this.#isSending = true;
      // Defer, so that messages sent in the same tick share a batch.
      queueMicrotask(() => void this.#sendAll());
    });
  }

  close(): void {
    const gone = new BrokerError('unavailable', `Node ${this.#member.id} has left the cluster`);
    for (const { lost } of this.#take()) lost(gone);
  }

  async #sendAll(): Promise<void> {
    for (let batch = this.#take(); batch.length > 0; batch = this.#take()) {
      try {
        const answer = await unlessLost(this.#clock, this.#request(batch), () => this.#request([]));
        if (answer === undefined)
          throw new BrokerError('unavailable', `Node ${this.#member.id} has not confirmed the live messages`);
        for (const { arrived } of batch) arrived();
      } catch (error) {
        for (const { lost } of batch) lost(error);
      }
    }
    this.#isSending = false;
  }

  #request(batch: readonly Waiting[]): Promise<Uint8Array> {
    return this.#bus.request(this.#member, SERVICE, pack(batch), LIVE_PEER_LIMITS.timeoutMs);
  }

  #take(): readonly Waiting[] {
    const batch = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    return batch;
  }
}

function pack(batch: readonly Waiting[]): Uint8Array {
  const w = new ByteWriter(batch.reduce((sum, { message }) => sum + message.byteLength + 10, 0));
  for (const { message } of batch) w.block(message);
  return w.buffer.subarray(0, w.length);
}

function* unpack(body: Uint8Array): Iterable<Uint8Array> {
  for (const r = new ByteReader(body); !r.done;) yield r.block();
}
