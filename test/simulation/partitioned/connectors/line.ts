import { ForwardedSocket, type Carrier } from '../../../../src/transport/net/forwarded-socket.ts';
import type { SimulatedTime } from '../../../support/simulated/time.ts';
import type { ConnectorHost } from './connector-host.ts';

/** The time that bytes take in each direction. */
export const LINE_MS = 0.5;

const LOOPBACK = '127.0.0.1';

interface Client {
  onData(chunk: Buffer): void;
  onEnd(): void;
}

/** A client's connection to a listener of a host, in memory and in virtual time. */
export class Line {
  readonly #time: SimulatedTime;
  readonly #host: ConnectorHost;
  /** Undefined stands for the end. */
  readonly #unread: (Uint8Array | undefined)[] = [];
  #reading: PromiseWithResolvers<Uint8Array | undefined> | undefined;
  #unsent: Uint8Array[] = [];

  constructor(
    time: SimulatedTime,
    host: ConnectorHost,
    client: Client,
    { listener, port }: { listener: string; port: number },
  ) {
    this.#time = time;
    this.#host = host;
    const end = (): void => void time.after(LINE_MS, () => client.onEnd());
    const carrier: Carrier = {
      write: async (chunk) => {
        const copy = Buffer.from(chunk);
        time.after(LINE_MS, () => client.onData(copy));
      },
      read: async () =>
        this.#unread.length > 0 ? this.#unread.shift() : (this.#reading = Promise.withResolvers()).promise,
      end,
      abort: end,
    };
    const origin = {
      remoteAddress: LOOPBACK,
      remotePort: port,
      localAddress: LOOPBACK,
      localPort: 1,
      secure: false,
    };
    this.#onHost(() => host.serving.admit(listener, new ForwardedSocket(carrier, origin).asSocket));
  }

  /** What is written at one moment arrives in one chunk. */
  write(bytes: Uint8Array): void {
    if (this.#unsent.push(bytes) > 1) return;
    this.#time.after(0, () => {
      const chunk = Buffer.concat(this.#unsent);
      this.#unsent = [];
      this.#onHost(() => this.#arrive(chunk));
    });
  }

  end(): void {
    this.#time.after(0, () => this.#onHost(() => this.#arrive(undefined)));
  }

  #onHost(run: () => void): void {
    this.#time.after(LINE_MS, () => this.#host.member.process.clock.input(run));
  }

  #arrive(chunk: Uint8Array | undefined): void {
    const reading = this.#reading;
    this.#reading = undefined;
    if (reading === undefined) this.#unread.push(chunk);
    else reading.resolve(chunk);
  }
}
