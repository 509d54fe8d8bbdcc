import type { Clock, Timer } from '../../base/clock.js';
import { within } from '../../base/within.js';
import { WriterPool } from '../../base/writer-pool.js';
import { BrokerError } from '../../core/errors.js';
import type { BusStream, Member } from '../contract.js';
import { partLost } from './assembly.js';
import { keyOf, type HandlersOf } from './bus-calls.js';
import { BUS_LIMITS } from './bus-limits.js';
import { NatsBusStream, type StreamWire } from './bus-stream.js';
import type { CallName, FrameSender } from './frame-sender.js';
import { decodeFailure, encodeFailure, FrameKind, type Frame } from './frames.js';
import { LineOutbox } from './line-outbox.js';
import { PeerWindow } from './peer-window.js';

/** Room for the parts of a chunk at first, and the most of it that is kept for the next. */
const GATHERER_BYTES = 64 << 10;
const GATHERER_BYTES_MAX = 1 << 20;

type Ping = (peer: string) => Promise<unknown>;

/** One end of a stream of this node. */
interface Line {
  readonly stream: NatsBusStream;
  readonly outbox: LineOutbox;
  readonly peer: string;
  /** The part of its data that comes next; its end is the last. */
  due: number;
  /** Bytes of room that the other end said it has. */
  roomHeard: number;
  /** Something went or came since the other end was asked last. */
  moved: boolean;
  /** Asks the other end whether it has all that was said. */
  readonly probe: () => void;
  /** While this node waits for the other to agree. */
  opening: { readonly done: () => void; readonly failed: (error: BrokerError) => void } | undefined;
}

/**
 * The streams of this node, whoever opened them. NATS may lose what is under way when any connection on the way breaks, also one between two
 * servers, which neither node notices: a gap shows with the next part, and the loss of the last one by asking. An end that the other
 * one does not know any more fails, too.
 */
export class BusLines {
  readonly #sender: FrameSender;
  readonly #handlersOf: HandlersOf;
  readonly #clock: Clock;
  readonly #lines = new Map<string, Line>();
  readonly #ping: Ping;
  readonly #gatherers = new WriterPool(GATHERER_BYTES, GATHERER_BYTES_MAX);
  readonly #windows = new Map<string, PeerWindow>();
  /** Of each member that there are streams with: the times of asking since something came from it. */
  readonly #silences = new Map<string, number>();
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
    const line = this.#make(member.id, name);
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(BUS_LIMITS.openTimeoutMs, () =>
        line.stream.fail(new BrokerError('unavailable', `Timed out opening a stream to node ${member.id}`)),
      );
      line.opening = {
        done: () => {
          timer.cancel();
          resolve(line.stream);
        },
        failed: (error) => {
          timer.cancel();
          reject(error);
        },
      };
      this.#sender
        .send(member.id, { ...name, kind: FrameKind.open })
        .catch((error: unknown) => line.stream.fail(BrokerError.from(error)));
    });
  }

  /** A stream that this node opens failed, if it is one. */
  fail(call: number, error: BrokerError): void {
    this.#lines.get(keyOf({ caller: this.#sender.self, call }))?.stream.fail(error);
  }

  failAll(error: BrokerError): void {
    for (const line of [...this.#lines.values()]) line.stream.fail(error);
  }

  /** Asks nobody any more. */
  close(): void {
    this.#probes?.cancel();
    this.#probes = undefined;
  }

  /** The other ends hear it, behind all that was written; resolves when that is sent, or has taken too long. */
  async endAll(): Promise<void> {
    const lines = [...this.#lines.values()];
    for (const { stream } of lines) stream.end();
    await within(
      this.#clock,
      BUS_LIMITS.closeTimeoutMs,
      Promise.all(lines.map(({ outbox }) => outbox.flushed)),
    );
  }

  /** Streams with a member that is not among these fail. */
  keepOnly(members: readonly Member[]): void {
    for (const peer of this.#windows.keys())
      if (!members.some(({ id }) => id === peer)) this.#windows.delete(peer);
    for (const line of [...this.#lines.values()]) {
      if (members.some(({ id }) => id === line.peer)) continue;
      line.stream.fail(new BrokerError('unavailable', `Node ${line.peer} has left the cluster`));
    }
  }

  onOpen(frame: Frame): void {
    this.#silences.delete(frame.sender);
    const handlers = this.#handlersOf(frame.service);
    if (handlers?.stream === undefined) {
      this.#sender.sendFailure(
        frame,
        new BrokerError('unavailable', `The target node does not provide service ${frame.service}`),
      );
      return;
    }
    const { call, caller, service } = frame;
    let line: Line;
    try {
      line = this.#make(frame.sender, { call, caller, service });
    } catch (error) {
      this.#sender.sendFailure(frame, BrokerError.from(error));
      return;
    }
    this.#sender
      .send(frame.sender, { call, caller, service, kind: FrameKind.opened })
      .catch((error: unknown) => line.stream.fail(BrokerError.from(error)));
    handlers.stream({ id: frame.sender }, line.stream).then(
      () => line.stream.end(),
      (error: unknown) => line.stream.fail(BrokerError.from(error)),
    );
  }

  onFrame(frame: Frame): void {
    this.#silences.delete(frame.sender);
    const line = this.#lines.get(keyOf(frame));
    if (line === undefined && frame.kind === FrameKind.probe)
      this.#sender.sendFailure(
        frame,
        new BrokerError('unavailable', 'The stream no longer exists on the other node'),
      );
    if (line?.peer !== frame.sender) return;
    switch (frame.kind) {
      case FrameKind.opened:
        line.opening?.done();
        line.opening = undefined;
        return;
      case FrameKind.data:
        line.moved = true;
        if (frame.part === line.due++) line.stream.arrived(frame.payload, frame.last);
        else line.stream.fail(partLost());
        return;
      case FrameKind.credit:
        line.roomHeard += Buffer.from(frame.payload).readUInt32LE(0);
        line.stream.credited(Buffer.from(frame.payload).readUInt32LE(0));
        return;
      case FrameKind.probe:
        if (frame.part !== line.due || Buffer.from(frame.payload).readDoubleLE(0) !== line.roomHeard)
          line.stream.fail(partLost());
        return;
      case FrameKind.end:
        if (frame.part === line.due++) line.stream.peerEnded();
        else line.stream.fail(partLost());
        return;
      case FrameKind.fail:
        line.stream.fail(decodeFailure(frame.payload));
        return;
      default:
    }
  }

  #make(peer: string, name: CallName): Line {
    if (this.#lines.size >= BUS_LIMITS.streamsMax)
      throw new BrokerError(
        'unavailable',
        `Too many streams between nodes are open (limit ${BUS_LIMITS.streamsMax})`,
      );
    const key = keyOf(name);
    const say = (kind: FrameKind, payload?: Uint8Array): void => {
      if (this.#sender.closed) return;
      this.#sender
        .send(peer, { ...name, kind }, payload)
        .catch((error: unknown) => stream.fail(BrokerError.from(error)));
    };
    let roomSaid = 0;
    const outbox: LineOutbox = new LineOutbox({
      send: (kind, body, part) => this.#sender.send(peer, { ...name, kind }, body, part),
      window: this.#windowOf(peer),
      failed: (error) => stream.fail(error),
    });
    const wire: StreamWire = {
      data: (chunk) => {
        line.moved = true;
        return outbox.data(chunk);
      },
      credit: (bytes) => {
        roomSaid += bytes;
        const payload = Buffer.alloc(4);
        payload.writeUInt32LE(bytes);
        say(FrameKind.credit, payload);
      },
      end: () => {
        line.moved = true;
        outbox.end();
      },
      closed: (error) => {
        if (error === undefined) {
          // Until then a probe must not hear that the stream is gone.
          void outbox.flushed.then(() => this.#lines.delete(key));
          return;
        }
        this.#lines.delete(key);
        outbox.drop();
        line.opening?.failed(error);
        line.opening = undefined;
        say(FrameKind.fail, encodeFailure(error));
      },
    };
    const stream = new NatsBusStream(wire, this.#gatherers);
    const probe = (): void =>
      outbox.probe(() => {
        const payload = Buffer.alloc(8);
        payload.writeDoubleLE(roomSaid);
        return payload;
      });
    const line: Line = { stream, outbox, peer, due: 0, roomHeard: 0, moved: true, probe, opening: undefined };
    this.#lines.set(key, line);
    this.#armProbes();
    return line;
  }

  #windowOf(peer: string): PeerWindow {
    let window = this.#windows.get(peer);
    if (window === undefined)
      this.#windows.set(peer, (window = new PeerWindow(() => this.#ping(peer), this.#clock)));
    return window;
  }

  #armProbes(): void {
    if (this.#probes !== undefined || this.#lines.size === 0 || this.#sender.closed) return;
    this.#probes = this.#clock.after(BUS_LIMITS.probeMs, () => {
      this.#probes = undefined;
      this.#probed += 1;
      const all = this.#probed % BUS_LIMITS.probesAtRest === 0;
      for (const line of this.#lines.values()) {
        // While it is being opened the other end may not be there yet.
        if (line.opening !== undefined || !(line.moved || all)) continue;
        line.moved = false;
        line.probe();
      }
      this.#endSilent();
      this.#armProbes();
    });
  }

  /** The other ends ask, too: so a member that says nothing for long is not reached, though it may be in the list. */
  #endSilent(): void {
    const peers = new Set([...this.#lines.values()].map(({ peer }) => peer));
    for (const peer of this.#silences.keys()) if (!peers.has(peer)) this.#silences.delete(peer);
    for (const peer of peers) this.#silences.set(peer, (this.#silences.get(peer) ?? 0) + 1);
    for (const { peer, stream } of [...this.#lines.values()]) {
      if ((this.#silences.get(peer) ?? 0) <= BUS_LIMITS.probesUnheardMax) continue;
      stream.fail(new BrokerError('unavailable', `Node ${peer} is not responding`));
    }
    if (this.#lines.size === 0) this.#silences.clear();
  }
}
