import type { Clock, Timer } from '../../base/clock.ts';
import { within } from '../../base/within.ts';
import { WriterPool } from '../../base/writer-pool.ts';
import { BrokerError } from '../../core/errors.ts';
import type { BusStream, Member } from '../contract.ts';
import { partLost } from './assembly.ts';
import { keyOf, type HandlersOf } from './bus-calls.ts';
import { BUS_LIMITS } from './bus-limits.ts';
import { NatsBusStream, type StreamWire } from './bus-stream.ts';
import type { CallName, FrameSender } from './frame-sender.ts';
import { decodeFailure, encodeFailure, FrameKind, type Frame } from './frames.ts';
import { StreamSendQueue } from './stream-send-queue.ts';
import { PeerWindow } from './peer-window.ts';
import { missingService } from '../features.ts';

/** The initial size of a buffer that reassembles a chunk, and the largest such buffer that is kept for reuse. */
const ASSEMBLY_BUFFER_BYTES = 64 << 10;
const ASSEMBLY_BUFFER_BYTES_MAX = 1 << 20;

type Ping = (peer: string) => Promise<unknown>;

/** This node's end of one stream. */
interface Endpoint {
  readonly stream: NatsBusStream;
  readonly sendQueue: StreamSendQueue;
  readonly peer: string;
  /** The number of the next expected data or end frame. */
  nextPart: number;
  /** The total credit, in bytes, that has arrived from the other end. */
  creditReceived: number;
  /** Whether data was sent or received since the last probe. */
  wasActive: boolean;
  /** Asks the other end to check that it has received all frames and all credit. */
  readonly probe: () => void;
  /** Set while this node waits for the other node to accept the stream. */
  opening: { readonly done: () => void; readonly failed: (error: BrokerError) => void } | undefined;
  /** What the other node is told in place of this end's error. */
  errorForPeer: BrokerError | undefined;
}

/**
 * All streams of this node, whichever node opened them. NATS may lose messages when any connection on their path
 * breaks, and neither node notices if that connection is between two servers. So frames are numbered: the next frame
 * reveals a gap, and a periodic probe reveals the loss of the last frame. A probe or a chunk also fails a stream that the other
 * node has forgotten.
 */
export class BusStreams {
  readonly #sender: FrameSender;
  readonly #handlersOf: HandlersOf;
  readonly #clock: Clock;
  readonly #streams = new Map<string, Endpoint>();
  readonly #ping: Ping;
  readonly #assemblyBuffers = new WriterPool(ASSEMBLY_BUFFER_BYTES, ASSEMBLY_BUFFER_BYTES_MAX);
  readonly #windows = new Map<string, PeerWindow>();
  /** For each node with open streams, the number of probe intervals since its last frame arrived. */
  readonly #silentIntervals = new Map<string, number>();
  #probes: Timer | undefined;
  #probed = 0;

  constructor(sender: FrameSender, handlersOf: HandlersOf, clock: Clock, ping: Ping) {
    this.#ping = ping;
    this.#sender = sender;
    this.#handlersOf = handlersOf;
    this.#clock = clock;
  }

  async open(call: number, member: Member, service: string): Promise<BusStream> {
    const name = { call, caller: this.#sender.self, service };
    const endpoint = this.#make(member.id, name);
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(BUS_LIMITS.openTimeoutMs, () =>
        this.#giveUp(
          endpoint,
          `Timed out opening a stream to node ${member.id}`,
          'timed out opening a stream',
        ),
      );
      endpoint.opening = {
        done: () => {
          timer.cancel();
          resolve(endpoint.stream);
        },
        failed: (error) => {
          timer.cancel();
          reject(error);
        },
      };
      this.#sender
        .send(member.id, { ...name, kind: FrameKind.open })
        .catch((error: unknown) => endpoint.stream.fail(BrokerError.from(error)));
    });
  }

  /** Fails the stream that this node opened with this id, if there is one. */
  fail(call: number, error: BrokerError): void {
    this.#streams.get(keyOf({ caller: this.#sender.self, call }))?.stream.fail(error);
  }

  failAll(error: BrokerError): void {
    for (const endpoint of [...this.#streams.values()]) endpoint.stream.fail(error);
  }

  /** Stops the probes. */
  close(): void {
    this.#probes?.cancel();
    this.#probes = undefined;
  }

  /** Ends every stream after its remaining data. Resolves when that is sent, or after `closeTimeoutMs`. */
  async endAll(): Promise<void> {
    const endpoints = [...this.#streams.values()];
    for (const { stream } of endpoints) stream.end();
    await within(
      this.#clock,
      BUS_LIMITS.closeTimeoutMs,
      Promise.all(endpoints.map(({ sendQueue }) => sendQueue.flushed)),
    );
  }

  /** Fails the streams to nodes that are not in `members`. */
  keepOnly(members: readonly Member[]): void {
    for (const peer of this.#windows.keys())
      if (!members.some(({ id }) => id === peer)) this.#windows.delete(peer);
    for (const endpoint of [...this.#streams.values()]) {
      if (members.some(({ id }) => id === endpoint.peer)) continue;
      this.#giveUp(
        endpoint,
        `Node ${endpoint.peer} has left the cluster`,
        'does not count this node as a member',
      );
    }
  }

  onOpen(frame: Frame): void {
    this.#silentIntervals.delete(frame.sender);
    const handlers = this.#handlersOf(frame.service);
    if (handlers?.stream === undefined) {
      this.#sender.sendFailure(frame, missingService(frame.service));
      return;
    }
    const { call, caller, service } = frame;
    let endpoint: Endpoint;
    try {
      endpoint = this.#make(frame.sender, { call, caller, service });
    } catch (error) {
      this.#sender.sendFailure(frame, BrokerError.from(error));
      return;
    }
    this.#sender
      .send(frame.sender, { call, caller, service, kind: FrameKind.opened })
      .catch((error: unknown) => endpoint.stream.fail(BrokerError.from(error)));
    handlers.stream({ id: frame.sender }, endpoint.stream).then(
      () => endpoint.stream.end(),
      (error: unknown) => endpoint.stream.fail(BrokerError.from(error)),
    );
  }

  onFrame(frame: Frame): void {
    this.#silentIntervals.delete(frame.sender);
    const endpoint = this.#streams.get(keyOf(frame));
    const endsChunk = frame.kind === FrameKind.data && frame.last;
    if (endpoint === undefined && (frame.kind === FrameKind.probe || endsChunk))
      this.#sender.sendFailure(
        frame,
        new BrokerError('unavailable', 'The stream no longer exists on the other node'),
      );
    if (endpoint?.peer !== frame.sender) return;
    switch (frame.kind) {
      case FrameKind.opened:
        endpoint.opening?.done();
        endpoint.opening = undefined;
        return;
      case FrameKind.data:
        endpoint.wasActive = true;
        if (frame.part === endpoint.nextPart++) endpoint.stream.arrived(frame.payload, frame.last);
        else endpoint.stream.fail(partLost());
        return;
      case FrameKind.credit:
        endpoint.creditReceived += Buffer.from(frame.payload).readUInt32LE(0);
        endpoint.stream.credited(Buffer.from(frame.payload).readUInt32LE(0));
        return;
      case FrameKind.probe:
        // Fail the stream if a frame or credit is missing. That includes the `opened` frame, because the other end probes
        // only a stream that it has accepted.
        if (
          endpoint.opening !== undefined ||
          frame.part !== endpoint.nextPart ||
          Buffer.from(frame.payload).readDoubleLE(0) !== endpoint.creditReceived
        )
          endpoint.stream.fail(partLost());
        return;
      case FrameKind.end:
        if (frame.part === endpoint.nextPart++) endpoint.stream.peerEnded();
        else endpoint.stream.fail(partLost());
        return;
      case FrameKind.fail:
        endpoint.stream.fail(decodeFailure(frame.payload));
        return;
      default:
    }
  }

  /** Fails a stream because of its peer. The peer logs what it is told, so it gets `peerReason`, which completes "Node X …". */
  #giveUp(endpoint: Endpoint, reason: string, peerReason: string): void {
    endpoint.errorForPeer = new BrokerError('unavailable', `Node ${this.#sender.self} ${peerReason}`);
    endpoint.stream.fail(new BrokerError('unavailable', reason));
  }

  #make(peer: string, name: CallName): Endpoint {
    if (this.#streams.size >= BUS_LIMITS.streamsMax)
      throw new BrokerError(
        'unavailable',
        `Too many streams between nodes are open (limit ${BUS_LIMITS.streamsMax})`,
      );
    const key = keyOf(name);
    const sendFrame = (kind: FrameKind, payload?: Uint8Array): void => {
      if (this.#sender.closed) return;
      this.#sender
        .send(peer, { ...name, kind }, payload)
        .catch((error: unknown) => stream.fail(BrokerError.from(error)));
    };
    let creditSent = 0;
    const sendQueue: StreamSendQueue = new StreamSendQueue({
      send: (kind, body, part) => this.#sender.send(peer, { ...name, kind }, body, part),
      window: this.#windowOf(peer),
      failed: (error) => stream.fail(error),
    });
    const wire: StreamWire = {
      data: (chunk) => {
        endpoint.wasActive = true;
        return sendQueue.data(chunk);
      },
      credit: (bytes) => {
        creditSent += bytes;
        const payload = Buffer.alloc(4);
        payload.writeUInt32LE(bytes);
        sendFrame(FrameKind.credit, payload);
      },
      end: () => {
        endpoint.wasActive = true;
        sendQueue.end();
      },
      closed: (error) => {
        if (error === undefined) {
          // Keep the stream registered until its data is sent, or a probe from the other end would be told that it is
          // gone.
          void sendQueue.flushed.then(() => this.#streams.delete(key));
          return;
        }
        this.#streams.delete(key);
        sendQueue.drop();
        endpoint.opening?.failed(error);
        endpoint.opening = undefined;
        sendFrame(FrameKind.fail, encodeFailure(endpoint.errorForPeer ?? error));
      },
    };
    const stream = new NatsBusStream(wire, this.#assemblyBuffers);
    const probe = (): void =>
      sendQueue.probe(() => {
        const payload = Buffer.alloc(8);
        payload.writeDoubleLE(creditSent);
        return payload;
      });
    const endpoint: Endpoint = {
      stream,
      sendQueue,
      peer,
      nextPart: 0,
      creditReceived: 0,
      wasActive: true,
      probe,
      opening: undefined,
      errorForPeer: undefined,
    };
    this.#streams.set(key, endpoint);
    this.#armProbes();
    return endpoint;
  }

  #windowOf(peer: string): PeerWindow {
    let window = this.#windows.get(peer);
    if (window === undefined)
      this.#windows.set(peer, (window = new PeerWindow(() => this.#ping(peer), this.#clock)));
    return window;
  }

  #armProbes(): void {
    if (this.#probes !== undefined || this.#streams.size === 0 || this.#sender.closed) return;
    this.#probes = this.#clock.after(BUS_LIMITS.probeMs, () => {
      this.#probes = undefined;
      this.#probed += 1;
      const all = this.#probed % BUS_LIMITS.probesWhenIdle === 0;
      for (const endpoint of this.#streams.values()) {
        if (endpoint.opening === undefined && !endpoint.wasActive && !all) continue;
        endpoint.wasActive = false;
        endpoint.probe();
      }
      this.#endSilent();
      this.#armProbes();
    });
  }

  /**
   * Fails the streams to silent nodes. The other end sends probes too, so a long silence means that the node is
   * unreachable, even if it is still a member.
   */
  #endSilent(): void {
    const peers = new Set([...this.#streams.values()].map(({ peer }) => peer));
    for (const peer of this.#silentIntervals.keys()) if (!peers.has(peer)) this.#silentIntervals.delete(peer);
    for (const peer of peers) this.#silentIntervals.set(peer, (this.#silentIntervals.get(peer) ?? 0) + 1);
    for (const endpoint of [...this.#streams.values()]) {
      const { peer } = endpoint;
      if ((this.#silentIntervals.get(peer) ?? 0) <= BUS_LIMITS.probesUnansweredMax) continue;
      this.#giveUp(endpoint, `Node ${peer} is not responding`, 'has not heard from this node for too long');
    }
    if (this.#streams.size === 0) this.#silentIntervals.clear();
  }
}
