import type { Socket } from 'node:net';
import type { Clock } from '../../../base/clock.ts';
import type { ForwardedSocket } from '../../../transport/net/forwarded-socket.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** How long the leader may take to process the last bytes of a client that has disconnected. */
const LINGER_MS = 5_000;

/** Pipes a client socket to the leader and back, including back-pressure and connection ends. */
export function join(client: Socket, way: ForwardedSocket, clock: Clock): void {
  client.pipe(way);
  way.pipe(client);
  way.on('error', () => client.destroy());
  way.once('close', () => client.destroySoon());
  eventsOf(client).once('close', (failed: boolean) => {
    if (failed || !way.writableEnded) {
      way.destroy();
      return;
    }
    // A client may write and disconnect at once. Its last bytes must still reach the leader.
    way.resume();
    const timer = clock.after(LINGER_MS, () => way.destroy());
    way.once('close', () => timer.cancel());
  });
}
