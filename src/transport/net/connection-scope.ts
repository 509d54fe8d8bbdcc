// Keeps a bug in the code for one connection from ending the process. See ADR-0108.
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import type { EventEmitter } from 'node:events';
import type { Duplex } from 'node:stream';
import type { Log } from '../../base/log.ts';
import { leavesSharedStateIntact } from './shared-state.ts';

/** Timers, ticks and promises inherit the scope in which they were made. */
const current = new AsyncLocalStorage<ConnectionScope | undefined>();
const scopes = new WeakMap<object, ConnectionScope>();

type Work = (...args: unknown[]) => unknown;

export interface Scope {
  /** Runs code for the connection, for a loop or a timer that serves many. It throws only an error that must end the process. */
  run(work: () => void): void;
}

class ConnectionScope implements Scope {
  readonly #context = current.run(this, () => new AsyncResource('Connection'));
  readonly #log: Log;
  readonly #port: number | undefined;
  /** Undefined once it has closed, because a timer that outlives the connection keeps this object. */
  #socket: Duplex | undefined;

  constructor(socket: Duplex & { readonly localPort?: number | undefined }, log: Log) {
    this.#log = log;
    this.#port = socket.localPort;
    this.#socket = socket;
    socket.once('close', () => (this.#socket = undefined));
  }

  run(work: () => void): void {
    this.call(work, []);
  }

  call(work: Work, args: readonly unknown[]): void {
    try {
      this.#context.runInAsyncScope(work, undefined, ...args);
    } catch (error) {
      if (!this.contain(error)) throw error;
    }
  }

  contain(error: unknown): boolean {
    if (!leavesSharedStateIntact(error)) return false;
    this.#log.error('Internal error while serving a connection, which is now closed', {
      port: this.#port,
      error,
    });
    this.#socket?.destroy();
    return true;
  }
}

/** Gives the socket a scope of its own, unless it has one. */
export function openScope(socket: Duplex, log: Log): Scope {
  const scope = scopes.get(socket) ?? new ConnectionScope(socket, log);
  scopes.set(socket, scope);
  return scope;
}

/** For what a connection carries, such as a WebSocket or a response. */
export function joinScope(carried: EventEmitter, socket: Duplex): void {
  const scope = scopes.get(socket);
  if (scope !== undefined) scopes.set(carried, scope);
}

type EventName = string | symbol;
type Listener = (...args: never[]) => unknown;

/** Adds listeners that run in a connection's scope. The emitter's own `off` removes them. */
class ScopedEvents {
  readonly #emitter: EventEmitter;

  constructor(emitter: EventEmitter) {
    this.#emitter = emitter;
  }

  on(event: EventName, listener: Listener): this {
    this.#emitter.on(event, this.#scoped(listener));
    return this;
  }

  prependListener(event: EventName, listener: Listener): this {
    this.#emitter.prependListener(event, this.#scoped(listener));
    return this;
  }

  /** Reports each `bytesMin` or more of a socket's input before its other listeners get it. Unlike `on`, it does not start the flow. */
  onBytes(bytesMin: number, listener: (bytes: number) => void): this {
    const scoped = this.#scoped(listener);
    let count = 0;
    this.#emitter.prependListener('data', (chunk: Buffer) => {
      count += chunk.length;
      if (count < bytesMin) return;
      const bytes = count;
      count = 0;
      scoped(bytes);
    });
    return this;
  }

  once(event: EventName, listener: Listener): this {
    const emitter = this.#emitter;
    const scoped = this.#scoped(listener);
    const first = (...args: unknown[]): void => {
      emitter.off(event, first);
      scoped(...args);
    };
    emitter.on(event, Object.assign(first, { listener }));
    return this;
  }

  /** As in Node's own `once`, the property `listener` lets `off` find the wrapper. */
  #scoped(listener: Listener): Work {
    const scope = scopes.get(this.#emitter);
    if (scope === undefined) return listener as Work;
    return Object.assign((...args: unknown[]) => scope.call(listener as Work, args), { listener });
  }
}

/**
 * The way to listen to a client's connection. Each listener has its errors caught by itself, so one that throws does not keep the
 * others of `close` from releasing what they hold.
 */
export function eventsOf(emitter: EventEmitter): ScopedEvents {
  return new ScopedEvents(emitter);
}

/** Starts work that serves all clients, even if one of them has caused it. Its errors end the process. */
export function outsideConnections<T>(work: () => T): T {
  return current.exit(work);
}

const NO_CONNECTION: Scope = {
  run(work) {
    try {
      work();
    } catch (error) {
      // The caller's loop must go on, and the connection that has started it is not to blame.
      outsideConnections(() =>
        process.nextTick(() => {
          throw error;
        }),
      );
    }
  },
};

export function scopeOf(stream: Duplex): Scope {
  return scopes.get(stream) ?? NO_CONNECTION;
}

/**
 * Gives the uncaught exceptions and unhandled rejections of this thread to the connection in whose scope they arise, and all others to
 * `otherwise`. Only a program that owns its thread may call it.
 */
export function containConnectionErrors(otherwise: (what: string, error: unknown) => void): void {
  // A stack that is cut short proves nothing.
  Error.stackTraceLimit = Infinity;
  const handle = (what: string) => (error: unknown) => {
    if (current.getStore()?.contain(error) !== true) otherwise(what, error);
  };
  process.on('uncaughtException', handle('uncaught exception'));
  process.on('unhandledRejection', handle('unhandled rejection'));
}
