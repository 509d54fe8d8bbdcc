import type { NatsConnection } from '@nats-io/transport-node';
import type { Clock, Timer } from '../../../base/clock.js';
import type { Log } from '../../../base/log.js';
import { BrokerError } from '../../../core/errors.js';
import { isConnectionLimit, NATS_CONNECTION_LIMITS, withAdvice, type NatsIdentity } from '../connection.js';
import type { SubjectListener, Subjects } from './contract.js';
import { Session } from './session.js';
import { knownServers, type KnownServer } from '../server-pool.js';

/** After so many attempts in a row the other connection leaves its server, too: a node that keeps its lease must be reachable. */
const DIALS_MAX = 5;
/** How long a close waits for the server to take what was published. */
const CLOSE_MS = 1_000;
const PAYLOAD_BYTES_DEFAULT = 1 << 20;

export interface SubjectsOptions {
  /** Chooses the server: this connection goes where that one goes, and ends with it. */
  readonly beside: NatsConnection;
  readonly identity: NatsIdentity;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * A connection for the bus alone (docs/adr/0023), which stays connected. Rejects when the first attempt fails, naming why: with
 * `precondition` when NATS allows no more connections, otherwise with `unavailable`.
 */
export async function connectSubjects(options: SubjectsOptions): Promise<Subjects> {
  const subjects = new SubjectsConnection(options);
  try {
    await subjects.start();
  } catch (error) {
    await subjects.close();
    const reason = BrokerError.from(error).message;
    const why = `Cannot open a second connection to the NATS server ${options.beside.getServer()}: ${withAdvice(reason)}`;
    throw new BrokerError(isConnectionLimit(reason) ? 'precondition' : 'unavailable', why, { cause: error });
  }
  return subjects;
}

class SubjectsConnection implements Subjects {
  readonly payloadBytesMax: number;
  readonly #o: SubjectsOptions;
  #subscription: { readonly subject: string; readonly listener: SubjectListener } | undefined;
  /** The one that is open, or about to be. */
  #session: Session | undefined;
  /** The session that has the subscription, and takes messages. */
  #ready: Session | undefined;
  #retry: Timer | undefined;
  #failedDials = 0;
  /** Nothing is dialled: the other connection is looking for a server, or this one is closed. */
  #state: 'running' | 'waiting' | 'closed' = 'running';

  constructor(options: SubjectsOptions) {
    this.#o = options;
    this.payloadBytesMax = options.beside.info?.max_payload ?? PAYLOAD_BYTES_DEFAULT;
  }

  start(): Promise<void> {
    void this.#follow();
    return this.#dial();
  }

  listen(subject: string, listener: SubjectListener): void {
    this.#subscription = { subject, listener };
    this.#ready?.say(`SUB ${subject} 1`);
  }

  publish(subject: string, head: Uint8Array, payload: Uint8Array, reply?: string): void {
    this.#connected().publish(reply === undefined ? subject : `${subject} ${reply}`, head, payload);
  }

  async flush(): Promise<void> {
    await this.#connected().ping();
  }

  async close(): Promise<void> {
    this.#state = 'closed';
    const late = this.#o.clock.after(CLOSE_MS, () => this.#drop('the connection was closed'));
    await this.flush().catch(() => undefined);
    late.cancel();
    this.#drop('the connection was closed');
  }

  #connected(): Session {
    if (this.#ready?.isOpen === true) return this.#ready;
    throw new BrokerError('unavailable', 'Not connected to NATS');
  }

  async #follow(): Promise<void> {
    for await (const { type } of this.#o.beside.status()) {
      if (this.#state === 'closed') return;
      if (type !== 'disconnect' && type !== 'reconnect') continue;
      this.#drop('the node is reconnecting to NATS');
      this.#state = type === 'reconnect' ? 'running' : 'waiting';
      this.#failedDials = 0;
      if (type === 'reconnect') this.#redial();
    }
    this.#state = 'closed';
    this.#drop('the connection was closed');
  }

  async #dial(): Promise<void> {
    const { beside, identity, clock, log } = this.#o;
    const session = new Session({
      server: serverOf(beside),
      identity,
      attempt: this.#failedDials,
      clock,
      message: (bytes) => this.#subscription?.listener.message(bytes),
      unheard: (reply) => this.#subscription?.listener.unheard(reply),
      warn: (error) => log.warn('NATS reported an error', { error }),
    });
    this.#session = session;
    void session.ended.then((error) => this.#lost(session, error));
    await session.opened;
    if (this.#session !== session) return;
    this.#ready = session;
    this.#failedDials = 0;
    if (this.#subscription !== undefined) session.say(`SUB ${this.#subscription.subject} 1`);
  }

  #redial(): void {
    // The session's end says why, and tries again.
    this.#dial().catch(() => undefined);
  }

  #lost(session: Session, { message: error }: BrokerError): void {
    if (this.#session !== session) return;
    const { beside, clock, log } = this.#o;
    const isFailedDial = this.#ready !== session;
    this.#drop(error);
    if (this.#state !== 'running') return;
    if (isFailedDial && ++this.#failedDials % DIALS_MAX === 0) {
      log.warn('The cluster bus cannot connect to NATS', { server: beside.getServer(), error });
      if (knownServers(beside).length > 1) beside.reconnect().catch(() => undefined);
    } else if (!isFailedDial) log.warn('The cluster bus lost its connection to NATS', { error });
    this.#retry = clock.after(NATS_CONNECTION_LIMITS.reconnectMs, () => this.#redial());
  }

  #drop(why: string): void {
    const [session, wasReady] = [this.#session, this.#ready !== undefined];
    this.#session = this.#ready = undefined;
    this.#retry?.cancel();
    session?.end(why);
    if (wasReady) this.#subscription?.listener.broke();
  }
}

function serverOf(nc: NatsConnection): KnownServer {
  const server = knownServers(nc).find(({ listen }) => listen === nc.getServer());
  if (server === undefined) throw new BrokerError('unavailable', 'Not connected to NATS');
  return server;
}
