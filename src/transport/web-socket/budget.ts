import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { realTime, type Clock } from '../../base/clock.ts';
import type { BodyBudget } from '../../base/body-budget.ts';
import { inputOf } from '../net/connection-input.ts';
import { eventsOf } from '../net/connection-scope.ts';

/** Bytes of an unfinished message that are not counted: one read from the socket, which may hold whole messages only. */
const UNCOUNTED_BYTES = 64 * 1024;
/** Head and mask of a ping or pong from a client. */
const CONTROL_FRAME_BYTES = 6;
/** Time for the client to read the close frame. */
const CLOSE_MS = 500;
/** Close codes (RFC 6455, section 7.4, and the IANA registry). */
const MESSAGE_TOO_BIG = 1009;
const TRY_AGAIN_LATER = 1013;

export interface WebSocketBudgetOptions {
  readonly bodies: BodyBudget;
  readonly clock: Clock;
  /** For protocols that log in over the WebSocket: until this is true, only small messages are accepted. */
  readonly hasLoggedIn?: () => boolean;
}

/** Counts the unfinished message of a WebSocket against the budget, by watching the socket that `ws` reads from. */
export function budgetWebSocket(webSocket: WebSocket, socket: Socket, options: WebSocketBudgetOptions): void {
  const { bodies, clock, hasLoggedIn } = options;
  let pendingBytes = 0;
  const cut = (code: number, reason: string): void => {
    webSocket.close(code, reason);
    // `ws` would go on collecting the message. The rest is read and discarded, so that the client gets to the close frame.
    socket.removeAllListeners('data').end();
    inputOf(socket).stopPausing();
    realTime(clock).after(CLOSE_MS, () => webSocket.terminate());
  };
  const refuse = (): void =>
    cut(TRY_AGAIN_LATER, 'No memory for this message now (REQUESTS_MEMORY_MAX_BYTES)');
  const claim = bodies.claim({
    get isPaused() {
      return webSocket.isPaused;
    },
    evict: refuse,
  });
  const finished = (): void => {
    pendingBytes = 0;
    claim.release();
  };
  const onControl = (data: Buffer): void => {
    pendingBytes = Math.max(0, pendingBytes - data.length - CONTROL_FRAME_BYTES);
    if (pendingBytes <= UNCOUNTED_BYTES) claim.release();
  };
  eventsOf(socket).prependListener('data', (chunk: Buffer) => {
    pendingBytes += chunk.length;
    if (pendingBytes <= UNCOUNTED_BYTES) return;
    if (hasLoggedIn?.() === false) cut(MESSAGE_TOO_BIG, 'Log in before sending large messages');
    else if (!claim.hold(pendingBytes)) refuse();
  });
  eventsOf(webSocket)
    .on('message', finished)
    .on('close', finished)
    .on('ping', onControl)
    .on('pong', onControl);
}
