// Keeps a bug in the code for one connection from ending the process. See ADR-0108.
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import type { EventEmitter } from 'node:events';
import type { Duplex } from 'node:stream';
import type { Log } from '../../base/log.js';
import { leavesSharedStateIntact } from './shared-state.js';

/** Timers, ticks and promises inherit the scope in which they were made. */
const current = new AsyncLocalStorage<ConnectionScope | undefined>();
const scopes = new WeakMap<object, ConnectionScope>();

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
    this.call(work, undefined, []);
  }

  call(work: (...args: unknown[]) => unknown, self: unknown, args: readonly unknown[]): unknown {
    try {
      return this.#context.runInAsyncScope(work, self, ...args);
    } catch (error) {
      if (!this.contain(error)) throw error;
      return undefined;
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

/** From now on, the socket's events, and all that they start, run in a scope of its own. A socket that has one keeps it. */
export function openScope(socket: Duplex, log: Log): Scope {
  return scopes.get(socket) ?? attach(socket, new ConnectionScope(socket, log));
}

/** For a stream that a connection carries, such as that of a WebSocket. */
export function joinScope(stream: Duplex, socket: Duplex): void {
  const scope = scopes.get(socket);
  if (scope !== undefined) attach(stream, scope);
}

function attach(stream: Duplex, scope: ConnectionScope): Scope {
  scopes.set(stream, scope);
  stream.emit = emitInScope;
  if ('encrypted' in stream) stream.write = writeInScope;
  return scope;
}

function emitInScope(this: EventEmitter, ...args: [event: string | symbol, ...unknown[]]): boolean {
  const scope = scopes.get(this) as ConnectionScope;
  const { emit } = Object.getPrototypeOf(this) as { emit: () => boolean };
  if (args[0] !== 'close') return scope.call(emit, this, args) !== false;
  // Each of these listeners releases something, so one that throws must not keep the others from running.
  const listeners = this.rawListeners('close') as (() => void)[];
  for (const listener of listeners) scope.call(listener, this, args.slice(1));
  return listeners.length > 0;
}

/** Node reports an error in the callback of a TLS write only after it has left the callback's scope. */
function writeInScope(this: Duplex, ...args: unknown[]): boolean {
  const done = args.at(-1) as (() => void) | undefined;
  if (typeof done === 'function')
    args[args.length - 1] = (error: unknown) => scopes.get(this)?.call(done, undefined, [error]);
  return Reflect.apply(
    (Object.getPrototypeOf(this) as { write: () => boolean }).write,
    this,
    args,
  ) as boolean;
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
