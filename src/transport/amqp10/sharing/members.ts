import type { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { HANDED_OVER, joinedSockets } from '../../net/shared-port.ts';
import { expectJoin } from '../connection.ts';
import type { Connection, Dialect } from '../dialect.ts';
import { DEFAULT_LIMITS, type Limits } from '../limits.ts';
import { AmqpError, CONDITIONS, type ErrorInfo } from '../types/errors.ts';
import type { DialectDescription } from './description.ts';
import { eventsOf } from '../../net/connection-scope.ts';

/** A dialect on a shared port, with the way to its connector. */
export interface PortDialect extends DialectDescription {
  /** Gives the socket to the connector, which lists it, counts it against its limits, and calls `serveConnection`. */
  admit(socket: Socket): void;
}

interface Member {
  readonly dialect: Dialect;
  limits: Limits;
}

const RAISED_LIMITS = [
  'sessionsMax',
  'linksMax',
  'messageBytesMax',
  'unsettledBytesMax',
  'deliveriesMax',
] as const;

/** The dialects that serve one connection. It has the highest of their limits, and the frame size and idle time of the first. */
export class Members {
  readonly #socket: Socket;
  readonly #connection: Connection;
  readonly #members = new Set<Member>();
  #joined: Promise<unknown> = Promise.resolve();

  constructor(socket: Socket, connection: Connection) {
    this.#socket = socket;
    this.#connection = connection;
    // Each connector that joins listens for the socket's end.
    joinedSockets.add(socket.setMaxListeners(0));
  }

  /** Lets a connector create its dialect for this connection. Rejects if the connection ends first. */
  join(description: PortDialect): Promise<Dialect> {
    const joining = this.#joined.then(() => this.#join(description));
    this.#joined = joining.catch(() => undefined);
    return joining;
  }

  /** Ends all dialects, and lets their connectors forget the socket. None of them may have a link. */
  release(): void {
    this.closed(undefined);
    (this.#socket as EventEmitter).emit(HANDED_OVER);
  }

  closed(error: ErrorInfo | undefined): void {
    const members = [...this.#members];
    this.#members.clear();
    for (const { dialect } of members) dialect.closed(error);
  }

  #join(description: PortDialect): Promise<Dialect> {
    const socket = this.#socket;
    return new Promise((resolve, reject) => {
      const fail = (): void => reject(new AmqpError(CONDITIONS.connectionForced, 'The connection has ended'));
      if (socket.destroyed || this.#connection.isClosed) {
        fail();
        return;
      }
      eventsOf(socket).once('close', fail);
      expectJoin(socket, (create, limits) => {
        socket.off('close', fail);
        const { dialect, view } = this.#add(create, limits);
        if (this.#connection.isClosed) this.closed(undefined);
        resolve(dialect);
        return view;
      });
      description.admit(socket);
    });
  }

  /** `view` is the connection as that dialect sees it. It has no effect once the dialect has been released. */
  #add(
    create: (connection: Connection) => Dialect,
    limits: Partial<Limits>,
  ): { dialect: Dialect; view: Connection } {
    const connection = this.#connection;
    const state = { limits: { ...DEFAULT_LIMITS, ...limits } };
    const isMember = (): boolean => this.#members.has(state as Member);
    const view: Connection = {
      get isClosed() {
        return connection.isClosed || !isMember();
      },
      publishes: connection.publishes,
      setLimits: (changes) => {
        state.limits = { ...state.limits, ...changes };
        this.#applyLimits();
      },
      close: (error) => {
        if (isMember()) connection.close(error);
      },
      drain: (error) => {
        if (isMember()) connection.drain(error);
      },
      destroy: () => {
        if (isMember() || connection.isClosed) connection.destroy();
      },
    };
    const member = Object.assign(state, { dialect: create(view) });
    this.#members.add(member);
    this.#applyLimits();
    return { dialect: member.dialect, view };
  }

  #applyLimits(): void {
    const all = [...this.#members].map(({ limits }) => limits);
    if (all.length === 0) return;
    const raised = RAISED_LIMITS.map((name) => [name, Math.max(...all.map((one) => one[name]))] as const);
    this.#connection.setLimits({ ...all[0], ...Object.fromEntries(raised) });
  }
}
