import type { Socket } from 'node:net';
import { realTime } from '../../../base/clock.js';
import type { ConnectionContext } from '../connection/context.js';
import { Heartbeat, type HeartbeatLine } from '../connection/heartbeat.js';
import type { PeerSocket } from '../connection/peer-socket.js';
import type { Heartbeats } from './login.js';
import type { Output } from './output.js';
import { inputOf } from '../../../transport/net/connection-input.js';

interface HeartbeatParts {
  readonly socket: PeerSocket;
  readonly transport: Socket;
  readonly output: Output;
}

/** Starts the heartbeats of both directions, which have separate intervals in STOMP. Returns the function that stops them. */
export function startHeartbeats(
  { clock, log }: Pick<ConnectionContext, 'clock' | 'log'>,
  { fromClient, toClient }: Heartbeats,
  { socket, transport, output }: HeartbeatParts,
): () => void {
  const lineFor = (isSending: boolean): HeartbeatLine => ({
    // A large WebSocket message counts while it is still arriving.
    get bytesRead() {
      return transport.bytesRead;
    },
    get bytesWritten() {
      return socket.bytesWritten;
    },
    get paused() {
      return isSending || inputOf(socket).isPaused;
    },
    sendHeartbeat: () => {
      if (isSending) output.heartbeat();
    },
    onDeadPeer: () => {
      log.warn('Closing a STOMP connection that missed its heartbeats', { peer: transport.remoteAddress });
      socket.destroy();
    },
  });
  const both = [
    new Heartbeat(realTime(clock), lineFor(true), toClient),
    new Heartbeat(realTime(clock), lineFor(false), fromClient),
  ];
  return () => {
    for (const heartbeat of both) heartbeat.stop();
  };
}
