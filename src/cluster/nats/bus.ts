import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { BrokerError } from '../../core/errors.js';
import type { Bus, BusHandlers, BusStream, Coordinator, Member } from '../contract.js';
import { BusCalls } from './bus-calls.js';
import { BUS_LIMITS } from './bus-limits.js';
import { BusLines } from './bus-lines.js';
import { FrameSender } from './frame-sender.js';
import { decodeFailure, decodeFrame, FrameKind } from './frames.js';
import type { Subjects } from './subjects.js';

/** A node that does not know this service refuses it, which says as much. */
const PING = 'bus.ping';
const NOTHING = new Uint8Array(0);

export interface NatsBusOptions {
  /** The bus closes them. */
  readonly subjects: Subjects;
  /** Says who this node is and who is there: streams with a member that left fail. */
  readonly coordinator: Coordinator;
  /** Subjects begin so; one a cluster. */
  readonly prefix: string;
  readonly clock: Clock;
  readonly log: Log;
}

/** Resolves when other nodes reach this one. */
export async function openNatsBus(options: NatsBusOptions): Promise<Bus> {
  const bus = new NatsBus(options);
  try {
    await options.subjects.flush();
  } catch (error) {
    await bus.close();
    throw error;
  }
  return bus;
}

/**
 * Calls between nodes on NATS subjects: every node listens on `{prefix}.bus.{id}.>`. NATS keeps the order between two connections
 * and loses what was under way when one breaks; a call then ends by its timeout, a stream by the break itself, or by being asked (`bus-lines.ts`).
 */
class NatsBus implements Bus {
  readonly #options: NatsBusOptions;
  readonly #sender: FrameSender;
  readonly #calls: BusCalls;
  readonly #lines: BusLines;
  readonly #unwatch: () => void;
  readonly #services = new Map<string, BusHandlers>();
  #lastCall = 0;

  constructor(options: NatsBusOptions) {
    this.#options = options;
    const { subjects, coordinator, prefix, clock } = options;
    const { id } = coordinator.self;
    this.#sender = new FrameSender(subjects, id, prefix);
    const handlersOf = (service: string): BusHandlers | undefined => this.#services.get(service);
    this.#calls = new BusCalls(this.#sender, handlersOf, clock);
    this.#lines = new BusLines(this.#sender, handlersOf, clock, (peer) =>
      this.request({ id: peer }, PING, NOTHING, BUS_LIMITS.pingTimeoutMs),
    );
    this.serve(PING, { request: () => Promise.resolve(NOTHING) });
    subjects.listen(`${this.#sender.subjectOf(id)}.>`, {
      message: (bytes) => this.#receive(bytes),
      unheard: (reply) => this.#unheard(reply),
      broke: () => this.#broke(),
    });
    this.#unwatch = coordinator.watchMembers((members) => this.#lines.keepOnly(members));
  }

  async request(member: Member, service: string, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    return this.#calls.request(member, service, body, { call: this.#nextCall(), timeoutMs });
  }

  async open(member: Member, service: string): Promise<BusStream> {
    return this.#lines.open(this.#nextCall(), member, service);
  }

  serve(service: string, handlers: BusHandlers): () => void {
    if (this.#services.has(service))
      throw new BrokerError('already-exists', `Service ${service} is already registered`);
    this.#services.set(service, handlers);
    return () => {
      if (this.#services.get(service) === handlers) this.#services.delete(service);
    };
  }

  async close(): Promise<void> {
    if (this.#sender.closed) return;
    // The other ends of streams hear it; whoever waits for an answer from here runs into its timeout or into silence.
    await this.#lines.endAll();
    this.#sender.closed = true;
    this.#unwatch();
    const closed = new BrokerError('draining', 'The cluster bus is closed');
    this.#calls.failAll(closed);
    this.#lines.failAll(closed);
    this.#lines.close();
    this.#services.clear();
    await this.#options.subjects.close();
  }

  /** Calls and streams share the numbers. Throws when the bus is closed. */
  #nextCall(): number {
    if (this.#sender.closed) throw new BrokerError('draining', 'The cluster bus is closed');
    this.#lastCall = (this.#lastCall + 1) >>> 0;
    return this.#lastCall;
  }

  /** What was under way when the connection broke may be gone, so nothing that needs all of it goes on. */
  #broke(): void {
    this.#lines.failAll(new BrokerError('unavailable', 'The connection to NATS was lost'));
    this.#calls.forgetParts();
  }

  #unheard(reply: string): void {
    const call = Number(reply.slice(reply.lastIndexOf('.') + 1));
    const error = new BrokerError('unavailable', 'The target node is not connected to NATS');
    this.#calls.fail(call, error);
    this.#lines.fail(call, error);
  }

  /** The frame's payload is lent: who keeps it copies it. */
  #receive(bytes: Buffer): void {
    if (this.#sender.closed) return;
    const frame = decodeFrame(bytes);
    if (frame === undefined) {
      this.#options.log.warn('Ignored a malformed message on the cluster bus', { bytes: bytes.length });
      return;
    }
    switch (frame.kind) {
      case FrameKind.request:
        this.#calls.onRequest(frame);
        return;
      case FrameKind.open:
        this.#lines.onOpen(frame);
        return;
      case FrameKind.reply:
        this.#calls.onReply(frame);
        return;
      case FrameKind.fail:
        if (frame.caller === this.#sender.self) this.#calls.fail(frame.call, decodeFailure(frame.payload));
        this.#lines.onFrame(frame);
        return;
      default:
        this.#lines.onFrame(frame);
    }
  }
}
