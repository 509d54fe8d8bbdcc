import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import {
  PING_SERVICE,
  type Bus,
  type BusHandlers,
  type BusStream,
  type Coordinator,
  type Member,
} from '../contract.ts';
import { BusCalls } from './bus-calls.ts';
import { BUS_LIMITS } from './bus-limits.ts';
import { BusStreams } from './bus-streams.ts';
import { FrameSender } from './frame-sender.ts';
import { decodeFailure, decodeFrame, FrameKind } from './frames.ts';
import type { Subjects } from './subjects.ts';

const NOTHING = new Uint8Array(0);

export interface NatsBusOptions {
  /** The bus takes ownership of this connection and closes it. */
  readonly subjects: Subjects;
  /** Provides this node's id and the member list. Streams to a node that leaves the cluster fail. */
  readonly coordinator: Coordinator;
  /** The prefix of all subjects, which is unique to the cluster. */
  readonly prefix: string;
  readonly clock: Clock;
  readonly log: Log;
}

/** Resolves when other nodes can reach this one. */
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
 * Carries requests and streams between nodes over core NATS. Every node subscribes to `{prefix}.bus.{id}.>`. NATS keeps
 * the order between two connections, but loses the messages in transit when one breaks. A request then times out. A
 * stream fails at once if this node's connection broke, and otherwise at the next frame or probe (see
 * `bus-streams.ts`).
 */
class NatsBus implements Bus {
  readonly #options: NatsBusOptions;
  readonly #sender: FrameSender;
  readonly #calls: BusCalls;
  readonly #streams: BusStreams;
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
    this.#streams = new BusStreams(this.#sender, handlersOf, clock, (peer) =>
      this.request({ id: peer }, PING_SERVICE, NOTHING, BUS_LIMITS.pingTimeoutMs),
    );
    this.serve(PING_SERVICE, { request: () => Promise.resolve(NOTHING) });
    subjects.listen(`${this.#sender.subjectOf(id)}.>`, {
      message: (bytes) => this.#receive(bytes),
      unheard: (reply) => this.#onNoResponders(reply),
      broke: () => this.#onDisconnected(),
    });
    this.#unwatch = coordinator.watchMembers((members) => this.#streams.keepOnly(members));
  }

  async request(member: Member, service: string, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    return this.#calls.request(member, service, body, { call: this.#nextCall(), timeoutMs });
  }

  async open(member: Member, service: string): Promise<BusStream> {
    return this.#streams.open(this.#nextCall(), member, service);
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
    // Streams are ended cleanly. Nodes that still wait for a reply from this node will time out.
    await this.#streams.endAll();
    this.#sender.closed = true;
    this.#unwatch();
    const closed = new BrokerError('draining', 'The cluster bus is closed');
    this.#calls.failAll(closed);
    this.#streams.failAll(closed);
    this.#streams.close();
    this.#services.clear();
    await this.#options.subjects.close();
  }

  /** Requests and streams take their ids from one counter. Throws if the bus is closed. */
  #nextCall(): number {
    if (this.#sender.closed) throw new BrokerError('draining', 'The cluster bus is closed');
    this.#lastCall = (this.#lastCall + 1) >>> 0;
    return this.#lastCall;
  }

  /**
   * Frames in transit may have been lost with the connection, so all streams fail and partly received requests are
   * dropped.
   */
  #onDisconnected(): void {
    this.#streams.failAll(new BrokerError('unavailable', 'The connection to NATS was lost'));
    this.#calls.forgetParts();
  }

  #onNoResponders(reply: string): void {
    const call = Number(reply.slice(reply.lastIndexOf('.') + 1));
    const error = new BrokerError('unavailable', 'The target node is not connected to NATS');
    this.#calls.fail(call, error);
    this.#streams.fail(call, error);
  }

  /** The frame's payload is a view of the client's buffer, so code that keeps it must copy it. */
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
        this.#streams.onOpen(frame);
        return;
      case FrameKind.reply:
        this.#calls.onReply(frame);
        return;
      case FrameKind.fail:
        if (frame.caller === this.#sender.self) this.#calls.fail(frame.call, decodeFailure(frame.payload));
        this.#streams.onFrame(frame);
        return;
      default:
        this.#streams.onFrame(frame);
    }
  }
}
