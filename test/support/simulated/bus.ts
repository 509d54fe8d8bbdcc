import { BrokerError } from '../../../src/core/errors.ts';
import {
  PING_SERVICE,
  type Bus,
  type BusHandlers,
  type BusStream,
  type Member,
} from '../../../src/cluster/contract.ts';
import type { Random } from '../harness/random.ts';
import type { ProcessClock, SimulatedTime } from './time.ts';
import { missingService } from '../../../src/cluster/features.ts';

const TRIP_MS_MAX = 6;
const SLOW_MS_MAX = 300;

/**
 * The network between simulated processes. Messages are delayed, reordered and lost, and pairs of processes can be
 * partitioned.
 */
export class SimulatedNetwork {
  /** The probabilities that a message is lost, and that it is delayed for long. */
  lost = 0;
  slow = 0;
  readonly #time: SimulatedTime;
  readonly #random: Random;
  readonly #there = new Map<string, SimulatedBus>();
  readonly #severed = new Set<string>();

  constructor(time: SimulatedTime, random: Random) {
    this.#time = time;
    this.#random = random;
  }

  /** Connects a process, and disconnects any earlier process with the same id. */
  join(id: string, own: ProcessClock): SimulatedBus {
    const bus = new SimulatedBus({ id }, own, this);
    this.#there.set(id, bus);
    return bus;
  }

  sever(one: string, other: string): void {
    this.#severed.add(pairOf(one, other));
  }

  heal(): void {
    this.#severed.clear();
  }

  /** Sends a message, which may or may not arrive. */
  carry(from: string, to: string, arrive: (at: SimulatedBus) => void): void {
    if (this.#random.chance(this.lost)) return;
    const delayMs = this.#random.below(this.#random.chance(this.slow) ? SLOW_MS_MAX : TRIP_MS_MAX);
    this.#time.after(delayMs, () => {
      const bus = this.#there.get(to);
      if (bus !== undefined && !this.#severed.has(pairOf(from, to))) bus.own.input(() => arrive(bus));
    });
  }
}

function pairOf(one: string, other: string): string {
  return one < other ? `${one} ${other}` : `${other} ${one}`;
}

/** One process's end of the network. It supports only requests, because no simulation uses it for streams. */
export class SimulatedBus implements Bus {
  readonly self: Member;
  readonly own: ProcessClock;
  readonly #network: SimulatedNetwork;
  readonly #services = new Map<string, BusHandlers>([
    [PING_SERVICE, { request: async () => new Uint8Array(0) }],
  ]);

  constructor(self: Member, own: ProcessClock, network: SimulatedNetwork) {
    this.self = self;
    this.own = own;
    this.#network = network;
  }

  request(member: Member, service: string, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const timer = this.own.after(timeoutMs, () =>
        reject(new BrokerError('unavailable', `member ${member.id} did not answer`)),
      );
      const reply = (act: () => void): void =>
        this.#network.carry(member.id, this.self.id, (at) => {
          // A restarted process ignores replies to the calls of its predecessor.
          if (at !== this) return;
          timer.cancel();
          act();
        });
      this.#network.carry(this.self.id, member.id, (at) => {
        at.answer(this.self, service, body).then(
          (answer) => reply(() => resolve(answer)),
          (error: unknown) => reply(() => reject(BrokerError.from(error))),
        );
      });
    });
  }

  /** Handles a request that has arrived at this process. */
  async answer(from: Member, service: string, body: Uint8Array): Promise<Uint8Array> {
    const answer = await this.#services.get(service)?.request?.(from, body);
    if (answer === undefined) throw missingService(service);
    return answer;
  }

  open(): Promise<BusStream> {
    return Promise.reject(new BrokerError('unavailable', 'streams are not simulated'));
  }

  serve(service: string, handlers: BusHandlers): () => void {
    this.#services.set(service, handlers);
    return () => {
      if (this.#services.get(service) === handlers) this.#services.delete(service);
    };
  }

  async close(): Promise<void> {
    this.#services.clear();
    await Promise.resolve();
  }
}
