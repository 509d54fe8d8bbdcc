import { on, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import {
  APIS,
  decodeResponse,
  encodeRequest,
  SIZE_PREFIX_BYTES,
  type ApiName,
  type Requests,
  type Responses,
} from '../wire/codec.ts';
import type { Complete, Sparse } from '../wire/schema.ts';

const RETRY_MS = 200;

/** A connection without TLS that sends one request at a time. */
export class ToolClient {
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<unknown[]>;
  #correlationId = 0;

  constructor(socket: Socket, signal: AbortSignal) {
    this.#socket = socket;
    this.#chunks = on(socket, 'data', { signal, close: ['close'] });
  }

  /** Like Kafka's tools, it tries the servers until `signal` fires. Init containers rely on that to wait for the broker. */
  static async connect(servers: string, signal: AbortSignal): Promise<ToolClient> {
    const addresses = servers.split(',').map(addressOf);
    let failure = 'no answer';
    while (!signal.aborted) {
      for (const address of addresses) {
        const socket = connect(address);
        try {
          await once(socket, 'connect', { signal });
          return new ToolClient(socket, signal);
        } catch (error) {
          socket.destroy();
          const { name, code = 'no answer' } = error as NodeJS.ErrnoException;
          if (name !== 'AbortError') failure = code;
        }
      }
      await setTimeout(RETRY_MS);
    }
    throw new Error(`Cannot connect to ${servers}: ${failure}`);
  }

  async call<Name extends ApiName>(
    name: Name,
    version: number,
    body: Sparse<Requests[Name]>,
  ): Promise<Complete<Responses[Name]>> {
    const api = APIS[name];
    this.#socket.write(
      Buffer.concat(encodeRequest<Name>(api, version, ++this.#correlationId, body, 'polymq-tool')),
    );
    let frame = Buffer.alloc(0);
    while (frame.length < SIZE_PREFIX_BYTES || frame.length < SIZE_PREFIX_BYTES + frame.readUInt32BE()) {
      const next = await this.#chunks.next().catch(() => undefined);
      if (next === undefined || next.done === true)
        throw new Error(
          `The broker did not answer ${name}. This command needs a listener without SASL or TLS, or a SASL login in --command-config`,
        );
      frame = Buffer.concat([frame, next.value[0] as Buffer]);
    }
    return decodeResponse<Name>(api, version, frame.subarray(SIZE_PREFIX_BYTES)).body;
  }

  close(): void {
    this.#socket.destroy();
  }
}

function addressOf(server: string): { readonly host: string; readonly port: number } {
  const [, host, port] = /^(?:\w+:\/\/)?\[?(.*?)\]?:(\d{1,5})$/.exec(server.trim()) ?? [];
  if (host === undefined) throw new Error(`The server '${server}' must have the form host:port`);
  return { host: host || 'localhost', port: Number(port) };
}
