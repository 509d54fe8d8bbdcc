import type { Socket } from 'node:net';
import { joinedSockets } from '../../../transport/net/shared-port.js';
import type { PeerConnection } from '../../../transport/net/tcp-listener.js';
import type { ConnectionContext } from '../connection/context.js';

/** An AMQP 1.0 connection. The dialect's code is loaded with the first one. */
export class Amqp10Connection implements PeerConnection {
  readonly #socket: Socket;
  #served: PeerConnection | undefined;

  constructor(context: ConnectionContext, socket: Socket) {
    this.#socket = socket;
    if (!joinedSockets.has(socket)) socket.pause();
    // Connection resets are routine, and the close event follows.
    socket.on('error', () => undefined);
    import('./dialect.js')
      .then(({ serveRabbitMq }) => (this.#served = serveRabbitMq(context, socket)))
      .catch((error: unknown) => {
        context.log.error('Internal error while opening an AMQP 1.0 connection', { error });
        socket.destroy();
      });
  }

  drain(): void {
    if (this.#served === undefined) this.#socket.destroy();
    else this.#served.drain();
  }

  destroy(): void {
    this.#served?.destroy();
    this.#socket.destroy();
  }
}
