import type { EventEmitter } from 'node:events';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** Runs `work`, and `gone` when the client's socket closes before its end. The socket may serve many requests: nothing stays on it. */
export async function whileConnected<T>(
  socket: EventEmitter & { readonly destroyed?: boolean },
  gone: () => void,
  work: () => Promise<T>,
): Promise<T> {
  eventsOf(socket).once('close', gone);
  // It may have closed while another node was asked something.
  if (socket.destroyed === true) gone();
  try {
    return await work();
  } finally {
    socket.off('close', gone);
  }
}
