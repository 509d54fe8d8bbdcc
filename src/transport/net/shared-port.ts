import type { Socket } from 'node:net';
import { ownedCopy } from '../../base/memory/owned-bytes.ts';
import type { Clock } from '../../base/clock.ts';
import { peerTimeout } from '../../base/peer-timeout.ts';
import { inputOf } from './connection-input.ts';
import { eventsOf } from './connection-scope.ts';

export const SHARED_PORT_LIMITS = {
  /** A connection that has not shown its protocol after this long is closed. */
  silenceMs: 10_000,
  /** Connections that have not shown their protocol, and so count for no connector's limit. */
  undecidedMax: 4_096,
} as const;

/** Emitted on a socket that its connector no longer serves, because another one takes it over. The socket stays open. */
export const HANDED_OVER = Symbol('handed over');

/** The sockets that are being read already, and that further connectors may join. These must not read from them. */
export const joinedSockets = new WeakSet<Socket>();

/** A connector that takes some of the connections on another connector's port. */
export interface PortGuest {
  /** It gets the connections that begin with one of these texts, in Latin-1. Of two guests that match, the first one wins. */
  readonly firstBytes: readonly string[];
  /** The bytes that were read have been put back into the socket. */
  readonly admit: (socket: Socket) => void;
}

/** Reads the first bytes of each connection on a shared port, and passes the connection to a guest or to the port's own connector. */
export class SharedPort {
  readonly #guests: readonly PortGuest[];
  readonly #clock: Clock;
  readonly #admitOwn: (socket: Socket) => void;
  readonly #undecided = new Set<Socket>();

  constructor(guests: readonly PortGuest[], clock: Clock, admitOwn: (socket: Socket) => void) {
    this.#guests = guests;
    this.#clock = clock;
    this.#admitOwn = admitOwn;
  }

  get undecided(): number {
    return this.#undecided.size;
  }

  admit(socket: Socket): void {
    let seen: Buffer = Buffer.alloc(0);
    const timer = peerTimeout(this.#clock, SHARED_PORT_LIMITS.silenceMs, () => socket.destroy());
    const forget = (): void => {
      timer.cancel();
      this.#undecided.delete(socket);
      socket.off('data', onData).off('close', forget);
    };
    const onData = (chunk: Buffer): void => {
      seen = ownedCopy(Buffer.concat([seen, chunk]));
      const admit = this.#takerOf(seen);
      if (admit === undefined) return;
      forget();
      inputOf(socket).putBack(seen);
      admit(socket);
    };
    this.#undecided.add(socket);
    // Connection resets are normal, and a close event follows them.
    socket.on('error', () => undefined);
    eventsOf(socket).on('data', onData).on('close', forget);
  }

  /** Closes the connections that have not shown their protocol. */
  stop(): void {
    for (const socket of this.#undecided) socket.destroy();
  }

  /** Undefined while more bytes are needed. */
  #takerOf(seen: Buffer): ((socket: Socket) => void) | undefined {
    let isOpen = false;
    for (const guest of this.#guests) {
      for (const expected of guest.firstBytes) {
        const text = seen.toString('latin1', 0, expected.length);
        if (text === expected) return guest.admit;
        isOpen ||= expected.startsWith(text);
      }
    }
    return isOpen ? undefined : this.#admitOwn;
  }
}
