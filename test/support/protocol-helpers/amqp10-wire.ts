import { once } from 'node:events';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { ACCEPTED, readError, type DeliveryState } from '../../../src/transport/amqp10/delivery-state.ts';
import {
  AMQP_HEADER,
  FRAME_TYPES,
  FrameReader,
  SASL_HEADER,
} from '../../../src/transport/amqp10/frames/frame-reader.ts';
import { Output } from '../../../src/transport/amqp10/frames/output.ts';
import { performative } from '../../../src/transport/amqp10/frames/performatives.ts';
import {
  FieldReader,
  readDisposition,
  readFlow,
  readTransfer,
  type Disposition,
  type Flow,
  type LinkFlow,
  type Transfer,
} from '../../../src/transport/amqp10/frames/traffic.ts';
import { readDescriptor } from '../../../src/transport/amqp10/message/sections.ts';
import { CODES, Composite } from '../../../src/transport/amqp10/types/composite.ts';
import { Decoder } from '../../../src/transport/amqp10/types/decoder.ts';
import { encodeValue } from '../../../src/transport/amqp10/types/encoder.ts';
import type { ErrorInfo } from '../../../src/transport/amqp10/types/errors.ts';
import {
  as,
  NULL,
  of,
  optional,
  type FieldsInput,
  type Value,
} from '../../../src/transport/amqp10/types/value.ts';

type FrameName = keyof typeof CODES;

const NAMES = new Map(Object.entries(CODES).map(([name, code]) => [code as number, name as FrameName]));
const WINDOW = 0x7fff_ffff;
const EMPTY = Buffer.alloc(0);

/** The bytes of a frame with these fields, whether or not they make sense. */
export function frameBytes(
  name: FrameName,
  fields: readonly Value[],
  { channel = 0, payload = EMPTY }: { channel?: number; payload?: Buffer } = {},
): Buffer {
  const frame = Buffer.concat([Buffer.alloc(8), encodeValue(performative(CODES[name], fields)), payload]);
  frame.writeUInt32BE(frame.length);
  frame[4] = 2;
  frame[5] = name.startsWith('sasl') ? FRAME_TYPES.sasl : FRAME_TYPES.amqp;
  frame.writeUInt16BE(channel, 6);
  return frame;
}

/** A frame or protocol header from the server. It is decoded only on demand. */
export class WireFrame {
  readonly name: FrameName | 'protocol' | 'heartbeat' | undefined;
  readonly channel: number;
  readonly body: Buffer;

  constructor(channel: number, body: Buffer, isProtocolHeader = false) {
    this.channel = channel;
    this.body = body;
    if (isProtocolHeader) this.name = 'protocol';
    else this.name = body.length === 0 ? 'heartbeat' : NAMES.get(readDescriptor(new Decoder(body)) ?? 0);
  }

  /** The fields by position. */
  get list(): Composite {
    return new Composite(new Decoder(this.body).value(), 'frame');
  }

  /** Of a detach, end or close. */
  get error(): ErrorInfo | undefined {
    return this.list.get(this.name === 'detach' ? 2 : 0, readError);
  }

  get transfer(): Transfer {
    return readTransfer(this.#fields());
  }

  get flow(): Flow {
    return readFlow(this.#fields());
  }

  get disposition(): Disposition {
    return readDisposition(this.#fields());
  }

  #fields(): FieldReader {
    const fields = new FieldReader(this.body);
    readDescriptor(fields);
    return fields;
  }
}

export interface WireOptions {
  /** Default: no SASL. */
  readonly sasl?: { readonly mechanism: string; readonly response?: string };
  readonly containerId?: string;
  readonly hostname?: string;
  readonly properties?: FieldsInput;
  readonly frameBytesMax?: number;
  readonly idleMs?: number;
  /** The session's incoming window in frames. */
  readonly window?: number;
}

export interface WireAttach {
  readonly handle: number;
  /** The client's role. */
  readonly role: 'sender' | 'receiver';
  readonly address: string;
  /** The address of the client's own end, which requests name in `reply-to`. */
  readonly ownAddress?: string;
  /** 0 is unsettled, 1 settled and 2 mixed. */
  readonly senderSettleMode?: number;
  /** 0 is first, and 1 second. */
  readonly receiverSettleMode?: number;
  readonly filter?: FieldsInput;
  readonly properties?: FieldsInput;
}

export function attachFields(link: WireAttach): Value[] {
  const isReceiver = link.role === 'receiver';
  const [source, target] = isReceiver ? [link.address, link.ownAddress] : [link.ownAddress, link.address];
  const nulls = (count: number): Value[] => Array<Value>(count).fill(NULL);
  return [
    of.string(`link-${link.handle}`),
    of.uint(link.handle),
    of.boolean(isReceiver),
    optional(link.senderSettleMode, of.ubyte),
    optional(link.receiverSettleMode, of.ubyte),
    performative(CODES.source, [
      optional(source, of.string),
      ...nulls(6),
      optional(link.filter, of.symbolMap),
    ]),
    performative(CODES.target, [optional(target, of.string)]),
    ...nulls(2),
    isReceiver ? NULL : of.uint(0),
    ...nulls(3),
    optional(link.properties, of.symbolMap),
  ];
}

/** A minimal AMQP 1.0 client with one session on channel 0. It checks nothing, and leaves credit to its user. */
export class WireClient {
  readonly stream: Duplex;
  /** Resolves when the server has ended the stream. */
  readonly ended: Promise<void>;
  /** The frames that `next` has not taken. */
  readonly frames: WireFrame[] = [];
  /** If set, it gets all frames in place of `frames`. */
  onFrame: ((frame: WireFrame) => void) | undefined;
  /** The server's `open`. */
  opened: Composite | undefined;
  /** The incoming window that the next flow announces. */
  window = WINDOW;
  readonly #reader = new FrameReader();
  readonly #output: Output;
  readonly #deliveryCounts = new Map<number, number>();
  #expectsHeader = true;
  #isEnded = false;
  #wake: (() => void)[] = [];
  #framesIn = 0;
  #framesOut = 0;
  #deliveryId = 0;

  constructor(stream: Duplex) {
    this.stream = stream;
    this.#output = new Output(stream, ({ description }) => stream.destroy(new Error(description)));
    this.#output.frameBytesMax = 64 * 1024;
    stream.on('data', (chunk: Buffer) => this.#onData(chunk)).on('error', () => undefined);
    this.ended = new Promise<void>((resolve) => stream.once('end', resolve).once('close', resolve)).then(
      () => {
        this.#isEnded = true;
        this.#notify();
      },
    );
  }

  /** Connects to a port on loopback, and opens the connection and the session. */
  static async connect(port: number, options: WireOptions = {}): Promise<WireClient> {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    await once(socket, 'connect');
    return new WireClient(socket).open(options);
  }

  async open(options: WireOptions = {}): Promise<this> {
    const { sasl, containerId = 'wire', hostname, frameBytesMax, idleMs, window = WINDOW } = options;
    if (sasl !== undefined) {
      this.raw(SASL_HEADER);
      await this.next('protocol');
      await this.next('saslMechanisms');
      this.write('saslInit', [of.symbol(sasl.mechanism), of.binary(Buffer.from(sasl.response ?? ''))]);
      const code = (await this.next('saslOutcome')).list.get(0, as.integer);
      if (code !== 0) throw new Error(`SASL failed with code ${code}`);
    }
    this.window = window;
    this.raw(AMQP_HEADER);
    this.write('open', [
      of.string(containerId),
      optional(hostname, of.string),
      optional(frameBytesMax, of.uint),
      NULL,
      optional(idleMs, of.uint),
      ...(options.properties === undefined ? [] : [NULL, NULL, NULL, NULL, of.symbolMap(options.properties)]),
    ]);
    this.write('begin', [NULL, of.uint(0), of.uint(window), of.uint(WINDOW)]);
    await this.next('protocol');
    this.opened = (await this.next('open')).list;
    this.#output.frameBytesMax = this.opened.get(2, as.integer) ?? WINDOW;
    await this.next('begin');
    return this;
  }

  /** Writes bytes, in order with everything else. */
  raw(bytes: Buffer): void {
    this.#output.protocolHeader(bytes);
  }

  write(...frame: Parameters<typeof frameBytes>): void {
    if (frame[0] === 'transfer') this.#framesOut++;
    this.raw(frameBytes(...frame));
  }

  /** Takes the oldest frame of that name, and leaves the others. Rejects if the stream ends first. */
  async next(name: WireFrame['name']): Promise<WireFrame> {
    for (;;) {
      const at = this.frames.findIndex((frame) => frame.name === name);
      if (at >= 0) return this.frames.splice(at, 1)[0] as WireFrame;
      if (this.#isEnded) {
        const error = this.frames.find((frame) => frame.name === 'close')?.error;
        throw new Error(`The connection ended without a frame '${name}': ${JSON.stringify(error)}`);
      }
      await new Promise<void>((resolve) => this.#wake.push(resolve));
    }
  }

  /** Resolves with the server's attach. */
  attach(link: WireAttach): Promise<WireFrame> {
    this.#deliveryCounts.set(link.handle, 0);
    this.write('attach', attachFields(link));
    return this.next('attach');
  }

  /** Sets a receiver's credit, counted from the messages that have arrived. */
  credit(handle: number, credit: number, drain = false): void {
    this.flow({ handle, deliveryCount: this.#deliveryCounts.get(handle) ?? 0, credit, drain });
  }

  flow(link?: LinkFlow): void {
    const ids = { nextIncomingId: this.#framesIn, nextOutgoingId: this.#framesOut };
    this.#output.flow(0, { ...ids, incomingWindow: this.window, outgoingWindow: WINDOW }, link);
  }

  /** Sends an encoded message in as many frames as it needs, and returns its delivery id. */
  send(handle: number, payload: Buffer, { isSettled = false, format = 0 } = {}): number {
    const id = this.#deliveryId++;
    const tag = Buffer.allocUnsafe(4);
    tag.writeUInt32BE(id);
    const leftBytes = payload.length;
    const message = {
      handle,
      id,
      tag,
      format,
      isSettled,
      pieces: [payload],
      leftBytes,
      pieceIndex: 0,
      pieceOffset: 0,
    };
    do {
      this.#framesOut++;
      this.#output.transfer(0, message);
    } while (message.leftBytes > 0);
    return id;
  }

  /** Settles a received delivery. Consecutive ones share a frame. */
  settle(id: number, state: DeliveryState = ACCEPTED): void {
    this.#output.settle(0, true, id, state);
  }

  /** The next whole message, with the id of its first frame. */
  async receive(): Promise<{ id: number; frames: WireFrame[]; payload: Buffer }> {
    const frames = [await this.next('transfer')];
    while (frames.at(-1)?.transfer.more === true) frames.push(await this.next('transfer'));
    const payload = Buffer.concat(frames.map(({ transfer }) => transfer.payload));
    return { id: frames[0]?.transfer.deliveryId ?? 0, frames, payload };
  }

  destroy(): void {
    this.stream.destroy();
  }

  #onData(chunk: Buffer): void {
    this.#reader.push(chunk);
    for (let frame = this.#read(); frame !== undefined; frame = this.#read()) {
      this.#expectsHeader = frame.name === 'saslOutcome';
      this.#count(frame);
      if (this.onFrame === undefined) this.frames.push(frame);
      else this.onFrame(frame);
    }
    this.#notify();
  }

  #read(): WireFrame | undefined {
    if (this.#expectsHeader) {
      const header = this.#reader.protocolHeader();
      return header && new WireFrame(0, header, true);
    }
    const frame = this.#reader.frame(WINDOW);
    return frame && new WireFrame(frame.channel, frame.body);
  }

  #count(frame: WireFrame): void {
    if (frame.name === 'transfer') {
      this.#framesIn++;
      const { handle, more } = frame.transfer;
      if (!more) this.#deliveryCounts.set(handle, (this.#deliveryCounts.get(handle) ?? 0) + 1);
    } else if (frame.name === 'flow') {
      const { link } = frame.flow;
      if (link?.drain === true) this.#deliveryCounts.set(link.handle, link.deliveryCount ?? 0);
    }
  }

  #notify(): void {
    for (const wake of this.#wake.splice(0)) wake();
  }
}
