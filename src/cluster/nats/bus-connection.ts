import type { Msg, NatsConnection } from '@nats-io/transport-node';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { within } from '../../base/within.ts';
import { BrokerError } from '../../core/errors.ts';
import { dialServer, isConnectionLimit, NATS_CONNECTION_LIMITS, type NatsIdentity } from './connection.ts';
import { knownServers } from './server-pool.ts';
import type { SubjectListener, Subjects } from './subjects.ts';

/** After this many failed attempts in a row, the main connection leaves its server too: a node that keeps its lease must be reachable. */
const FAILED_DIALS_MAX = 5;
const CLOSE_TIMEOUT_MS = 1_000;
const PAYLOAD_BYTES_DEFAULT = 1 << 20;
/** The client copies published messages as soon as it holds 32 KiB of them, long before a ring buffer of this size wraps around. */
const RING_BYTES = 512 << 10;
const RING_MESSAGE_BYTES_MAX = 64 << 10;
const NO_RESPONDERS = 503;

export interface SubjectsOptions {
  /** The node's main connection. The bus always uses the same server, and closes with it. */
  readonly beside: NatsConnection;
  readonly identity: NatsIdentity;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Opens a second connection for the bus, so that lease renewals and commits do not queue behind forwarded traffic. It reconnects on its
 * own. Rejects when the first attempt fails: with `precondition` when NATS allows no more connections, otherwise with `unavailable`.
 */
export async function connectSubjects(options: SubjectsOptions): Promise<Subjects> {
  const subjects = new BusConnection(options);
  try {
    await subjects.start();
  } catch (error) {
    await subjects.close();
    const reason = BrokerError.from(error).message;
    const why = `Cannot open a second connection to the NATS server ${options.beside.getServer()}: ${reason}`;
    throw new BrokerError(isConnectionLimit(reason) ? 'precondition' : 'unavailable', why, { cause: error });
  }
  return subjects;
}

/** Replaces the NATS client after every loss. The client's own reconnect would choose any server, and buffer messages meanwhile. */
class BusConnection implements Subjects {
  readonly payloadBytesMax: number;
  readonly #options: SubjectsOptions;
  /** Rejects each pending `flush`, which the client leaves unsettled when it closes. */
  readonly #flushes = new Set<(error: BrokerError) => void>();
  readonly #ring = Buffer.allocUnsafeSlow(RING_BYTES);
  #ringEnd = 0;
  #subscription: { readonly subject: string; readonly listener: SubjectListener } | undefined;
  #nc: NatsConnection | undefined;
  /** Rises with every disconnect, so that the result of an outdated connection attempt is ignored. */
  #generation = 0;
  #retry: Timer | undefined;
  #failedDials = 0;
  #isClosed = false;

  constructor(options: SubjectsOptions) {
    this.#options = options;
    this.payloadBytesMax = options.beside.info?.max_payload ?? PAYLOAD_BYTES_DEFAULT;
  }

  start(): Promise<void> {
    void this.#followMainConnection();
    return this.#dial();
  }

  listen(subject: string, listener: SubjectListener): void {
    this.#subscription = { subject, listener };
    this.#subscribe();
  }

  publish(subject: string, head: Uint8Array, payload: Uint8Array, reply = ''): void {
    this.#connected().publish(subject, this.#join(head, payload), { reply });
  }

  flush(): Promise<void> {
    return new Promise((resolve, reject) => {
      const flushed = this.#connected().flush();
      this.#flushes.add(reject);
      void flushed.then(resolve, () => reject(notConnected())).then(() => this.#flushes.delete(reject));
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await within(this.#options.clock, CLOSE_TIMEOUT_MS, Promise.allSettled([this.flush()]));
    this.#disconnect();
  }

  /** Concatenates without allocating: a new buffer for every frame would keep the garbage collector busy. */
  #join(head: Uint8Array, payload: Uint8Array): Uint8Array {
    const bytes = head.length + payload.length;
    if (bytes > RING_MESSAGE_BYTES_MAX) return Buffer.concat([head, payload]);
    const start = this.#ringEnd + bytes > RING_BYTES ? 0 : this.#ringEnd;
    this.#ring.set(head, start);
    this.#ring.set(payload, start + head.length);
    this.#ringEnd = start + bytes;
    return this.#ring.subarray(start, this.#ringEnd);
  }

  #connected(): NatsConnection {
    if (this.#nc === undefined || this.#nc.isClosed()) throw notConnected();
    return this.#nc;
  }

  async #followMainConnection(): Promise<void> {
    for await (const { type } of this.#options.beside.status()) {
      if (this.#isClosed) return;
      if (type !== 'disconnect' && type !== 'reconnect') continue;
      this.#disconnect();
      this.#failedDials = 0;
      if (type === 'reconnect') this.#redial();
    }
    this.#isClosed = true;
    this.#disconnect();
  }

  async #dial(): Promise<void> {
    const { beside, identity } = this.#options;
    const generation = this.#generation;
    const server = knownServers(beside).find(({ listen }) => listen === beside.getServer());
    if (server === undefined) throw notConnected();
    const nc = await dialServer(server, identity);
    if (generation !== this.#generation) return nc.close();
    this.#nc = nc;
    this.#failedDials = 0;
    this.#subscribe();
    void this.#watch(nc);
  }

  #redial(): void {
    const { beside, log } = this.#options;
    const generation = this.#generation;
    this.#dial().catch((error: unknown) => {
      if (generation !== this.#generation) return;
      this.#redialLater();
      if (++this.#failedDials % FAILED_DIALS_MAX !== 0) return;
      const fields = { server: beside.getServer(), error: BrokerError.from(error).message };
      log.warn('The cluster bus cannot connect to NATS', fields);
      if (knownServers(beside).length > 1) beside.reconnect().catch(() => undefined);
    });
  }

  #redialLater(): void {
    if (this.#isClosed) return;
    this.#retry = this.#options.clock.after(NATS_CONNECTION_LIMITS.reconnectMs, () => this.#redial());
  }

  async #watch(nc: NatsConnection): Promise<void> {
    let error = 'the server closed it';
    void nc.closed().then(() => this.#lost(nc, error));
    for await (const status of nc.status()) {
      if (status.type === 'staleConnection') error = 'the server does not answer';
      if (status.type !== 'error') continue;
      error = status.error.message;
      this.#options.log.warn('NATS reported an error', { error });
    }
  }

  #subscribe(): void {
    const nc = this.#nc;
    if (nc === undefined || nc.isClosed() || this.#subscription === undefined) return;
    const { subject, listener } = this.#subscription;
    const callback = (error: Error | null, message: Msg): void => {
      // `#watch` logs the error.
      if (error !== null || this.#nc !== nc) return;
      try {
        const { data } = message;
        if (message.headers?.code === NO_RESPONDERS) listener.unheard(message.subject);
        else listener.message(Buffer.from(data.buffer, data.byteOffset, data.byteLength));
      } catch (caught) {
        // If this reached the client, it would stop reading its socket without closing it.
        this.#lost(nc, String(caught));
      }
    };
    nc.subscribe(subject, { callback });
  }

  #lost(nc: NatsConnection, error: string): void {
    if (this.#nc !== nc) return;
    if (!this.#isClosed) this.#options.log.warn('The cluster bus lost its connection to NATS', { error });
    this.#disconnect();
    this.#redialLater();
  }

  #disconnect(): void {
    const nc = this.#nc;
    this.#nc = undefined;
    this.#generation++;
    this.#retry?.cancel();
    if (nc === undefined) return;
    void nc.close();
    for (const reject of this.#flushes) reject(notConnected());
    this.#flushes.clear();
    this.#subscription?.listener.broke();
  }
}

function notConnected(): BrokerError {
  return new BrokerError('unavailable', 'Not connected to NATS');
}
