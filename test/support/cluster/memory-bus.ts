import {
  PING_SERVICE,
  type Bus,
  type BusHandlers,
  type BusStream,
  type Member,
} from '../../../src/cluster/contract.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { missingService } from '../../../src/cluster/features.ts';

/** A writer blocks when this many chunks are unread. */
const UNREAD_MAX = 4;

/** Returns the two ends of an in-memory stream. */
export function memoryStreams(): readonly [MemoryStream, MemoryStream] {
  const one = new MemoryStream();
  const two = new MemoryStream();
  one.join(two);
  two.join(one);
  return [one, two];
}

export class MemoryStream implements BusStream {
  #peer: MemoryStream | undefined;
  /** The chunks that the other end wrote. Undefined stands for the end of the stream. */
  readonly #arrived: (Uint8Array | undefined)[] = [];
  #reader: PromiseWithResolvers<void> | undefined;
  #room: PromiseWithResolvers<void> | undefined;
  #isDead = false;
  ended = false;

  join(peer: MemoryStream): void {
    this.#peer = peer;
  }

  get #other(): MemoryStream {
    if (this.#peer === undefined) throw new Error('a stream has two ends');
    return this.#peer;
  }

  async write(chunk: Uint8Array): Promise<void> {
    const peer = this.#other;
    while (peer.#arrived.length >= UNREAD_MAX && !this.#isDead) {
      this.#room ??= Promise.withResolvers();
      await this.#room.promise;
    }
    if (this.#isDead || this.ended) throw new BrokerError('unavailable', 'the stream is gone');
    peer.#arrive(Buffer.from(chunk));
  }

  async read(): Promise<Uint8Array | undefined> {
    while (this.#arrived.length === 0) {
      if (this.#isDead) throw new BrokerError('unavailable', 'the stream is gone');
      this.#reader = Promise.withResolvers();
      await this.#reader.promise;
    }
    const chunk = this.#arrived[0];
    // Keep the end marker, so that every later read returns it too.
    if (chunk !== undefined) this.#arrived.shift();
    this.#other.#hasRoom();
    return chunk;
  }

  end(): void {
    if (this.ended || this.#isDead) return;
    this.ended = true;
    this.#other.#arrive(undefined);
  }

  abort(): void {
    this.#die();
    this.#other.#die();
  }

  /** The other end fails, and this one is not told. */
  abortPeer(): void {
    this.#other.#die();
  }

  get aborted(): boolean {
    return this.#isDead;
  }

  #arrive(chunk: Uint8Array | undefined): void {
    this.#arrived.push(chunk);
    this.#reader?.resolve();
  }

  #hasRoom(): void {
    this.#room?.resolve();
    this.#room = undefined;
  }

  #die(): void {
    this.#isDead = true;
    this.#reader?.resolve();
    this.#hasRoom();
  }
}

/** A bus between members that run in one process. */
export class MemoryBus implements Bus {
  readonly #services = new Map<string, BusHandlers>([
    [PING_SERVICE, { request: async () => new Uint8Array(0) }],
  ]);
  /** When set, this member cannot open streams. */
  isIsolated = false;
  readonly #streams = new Set<MemoryStream>();
  readonly #self: Member;
  readonly #net: Map<string, MemoryBus>;

  constructor(self: Member, net: Map<string, MemoryBus>) {
    this.#self = self;
    this.#net = net;
    net.set(self.id, this);
  }

  async request(member: Member, service: string, body: Uint8Array): Promise<Uint8Array> {
    await Promise.resolve();
    const answer = this.#net.get(member.id)?.handlersOf(service)?.request?.(this.#self, Buffer.from(body));
    if (answer === undefined) throw missingService(service);
    return answer;
  }

  async open(member: Member, service: string): Promise<BusStream> {
    const handlers = this.isIsolated ? undefined : this.#net.get(member.id)?.handlersOf(service);
    if (handlers?.stream === undefined) throw missingService(service);
    const [near, far] = memoryStreams();
    this.#streams.add(near);
    (this.#net.get(member.id) as MemoryBus).#streams.add(far);
    await Promise.resolve();
    handlers.stream(this.#self, far).then(
      () => far.end(),
      () => far.abort(),
    );
    return near;
  }

  serve(service: string, handlers: BusHandlers): () => void {
    this.#services.set(service, handlers);
    return () => void this.#services.delete(service);
  }

  /** Aborts all streams to and from this member. */
  cut(): void {
    for (const stream of this.#streams) stream.abort();
    this.#streams.clear();
  }

  /** Like `cut`, but only the other members notice. */
  breakSilently(): void {
    for (const stream of this.#streams) stream.abortPeer();
  }

  handlersOf(service: string): BusHandlers | undefined {
    return this.#services.get(service);
  }

  close(): Promise<void> {
    this.#services.clear();
    return Promise.resolve();
  }
}
