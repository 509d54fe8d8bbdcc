import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import {
  APIS,
  decodeResponse,
  encodeRequest,
  SIZE_PREFIX_BYTES,
  type ApiName,
  type Requests,
  type Responses,
} from '../../../src/connectors/kafka/wire/codec.ts';
import type { Complete, Sparse } from '../../../src/connectors/kafka/wire/schema.ts';

interface Waiter {
  resolve(frame: Buffer): void;
  reject(error: Error): void;
}

/** A Kafka client that sends exactly the requests it is given. Calls that are not awaited are pipelined. */
export class KafkaWireClient {
  readonly socket: Socket;
  /** Resolves when either side has closed the connection. */
  readonly closed: Promise<void>;
  readonly #clientId: string;
  readonly #waiters: Waiter[] = [];
  #received: Buffer = Buffer.alloc(0);
  #correlationId = 0;
  #error: Error | undefined;

  /** Takes a connected socket, which may be a TLS socket. */
  constructor(socket: Socket, clientId = 'wire-test') {
    this.socket = socket;
    this.#clientId = clientId;
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('error', (error) => (this.#error = error));
    this.closed = new Promise((resolve) => {
      socket.once('close', () => {
        for (const waiter of this.#waiters.splice(0)) waiter.reject(this.#closedError());
        resolve();
      });
    });
  }

  static async connect(port: number, clientId?: string): Promise<KafkaWireClient> {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    await once(socket, 'connect');
    return new KafkaWireClient(socket, clientId);
  }

  /** Rejects if the connection closes first, or if the responses come out of order. */
  async call<Name extends ApiName>(
    name: Name,
    version: number,
    body: Sparse<Requests[Name]>,
  ): Promise<Complete<Responses[Name]>> {
    const sentId = this.send(name, version, body);
    const response = decodeResponse<Name>(APIS[name], version, await this.nextFrame());
    if (response.correlationId !== sentId)
      throw new Error(`${name} request ${sentId} got the response to request ${response.correlationId}`);
    return response.body;
  }

  /** Sends a request without expecting a response, as for `acks: 0`. Returns its correlation id. */
  send<Name extends ApiName>(name: Name, version: number, body: Sparse<Requests[Name]>): number {
    const id = ++this.#correlationId;
    this.socket.write(Buffer.concat(encodeRequest<Name>(APIS[name], version, id, body, this.#clientId)));
    return id;
  }

  /** The next unclaimed response without its size prefix. Call it in the same tick as the write that it answers. */
  nextFrame(): Promise<Buffer> {
    if (this.socket.destroyed) return Promise.reject(this.#closedError());
    return new Promise((resolve, reject) => this.#waiters.push({ resolve, reject }));
  }

  async close(): Promise<void> {
    this.socket.destroy();
    await this.closed;
  }

  #closedError(): Error {
    const reason = this.#error === undefined ? '' : `: ${this.#error.message}`;
    return new Error(`The Kafka connection closed before the response${reason}`);
  }

  #receive(chunk: Buffer): void {
    this.#received = Buffer.concat([this.#received, chunk]);
    while (this.#received.length >= SIZE_PREFIX_BYTES) {
      const end = SIZE_PREFIX_BYTES + this.#received.readUInt32BE();
      if (this.#received.length < end) return;
      const waiter = this.#waiters.shift();
      if (waiter === undefined)
        this.socket.destroy(new Error('the broker sent a response that nobody expected'));
      waiter?.resolve(this.#received.subarray(SIZE_PREFIX_BYTES, end));
      this.#received = this.#received.subarray(end);
    }
  }
}
