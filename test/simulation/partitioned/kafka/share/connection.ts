import {
  APIS,
  decodeResponse,
  encodeRequest,
  SIZE_PREFIX_BYTES,
  type ApiName,
  type Requests,
  type Responses,
} from '../../../../../src/connectors/kafka/wire/codec.ts';
import type { Complete, Sparse } from '../../../../../src/connectors/kafka/wire/schema.ts';
import type { SimulatedTime } from '../../../../support/simulated/time.ts';
import type { ConnectorHost } from '../../connectors/connector-host.ts';
import { Line } from '../../connectors/line.ts';

export type Response<Name extends ApiName> = Complete<Responses[Name]>;

interface Call<Name extends ApiName> {
  readonly version: number;
  readonly body: Sparse<Requests[Name]>;
  /** After this time, the client closes the connection. */
  readonly patienceMs: number;
  /** Gets the response even if the client has closed the connection meanwhile. */
  readonly onResponse?: (response: Response<Name>) => void;
}

/** A Kafka client's connection in virtual time, with one request at a time. */
export class Connection {
  readonly host: ConnectorHost;
  /** When either side closed it. */
  closedAt = Infinity;
  readonly #time: SimulatedTime;
  readonly #line: Line;
  #received = Buffer.alloc(0);
  #onFrame: ((frame: Buffer) => void) | undefined;
  #onClose: (() => void) | undefined;

  constructor(time: SimulatedTime, host: ConnectorHost, port: number) {
    this.host = host;
    this.#time = time;
    const client = { onData: (chunk: Buffer) => this.#receive(chunk), onEnd: () => this.close() };
    this.#line = new Line(time, host, client, { listener: 'kafka', port });
  }

  get isOpen(): boolean {
    return this.closedAt === Infinity;
  }

  /** Resolves with undefined if the connection closes first. */
  call<Name extends ApiName>(name: Name, call: Call<Name>): Promise<Response<Name> | undefined> {
    const { version, body, patienceMs, onResponse } = call;
    if (!this.isOpen) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const timer = this.#time.after(patienceMs, () => this.close());
      this.#onClose = () => resolve(undefined);
      this.#onFrame = (frame) => {
        const response = decodeResponse<Name>(APIS[name], version, frame).body;
        timer.cancel();
        onResponse?.(response);
        resolve(response);
      };
      this.#line.write(Buffer.concat(encodeRequest<Name>(APIS[name], version, 1, body, 'simulation')));
    });
  }

  close(): void {
    if (!this.isOpen) return;
    this.closedAt = this.#time.now;
    this.#line.end();
    this.#onClose?.();
  }

  #receive(chunk: Buffer): void {
    const bytes = (this.#received = Buffer.concat([this.#received, chunk]));
    if (bytes.length < SIZE_PREFIX_BYTES || bytes.length < SIZE_PREFIX_BYTES + bytes.readUInt32BE()) return;
    this.#received = Buffer.alloc(0);
    this.#onFrame?.(bytes.subarray(SIZE_PREFIX_BYTES));
  }
}
