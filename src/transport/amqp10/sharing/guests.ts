import type { Socket } from 'node:net';
import type { PortGuest } from '../../net/shared-port.ts';
import type { PortContext } from './choice.ts';
import { PROTOCOL_HEADERS } from './description.ts';
import type { PortDialect } from './members.ts';
import { inputOf } from '../../net/connection-input.ts';

/** The guest that takes a port's AMQP 1.0 connections, if the port has dialects. Its code is loaded with the first connection. */
export function dialectGuests(
  dialects: readonly PortDialect[],
  defaultName: string | undefined,
  context: PortContext,
): readonly PortGuest[] {
  // A dialect with tokens takes whole connections, so it is the last choice for a default that is not enabled.
  const rankOf = ({ name, tokens }: PortDialect): number =>
    name === defaultName ? 0 : tokens === undefined ? 1 : 2;
  const [first, ...others] = dialects.toSorted((a, b) => rankOf(a) - rankOf(b));
  if (first === undefined) return [];
  const admit = (socket: Socket): void => {
    if (others.length === 0) {
      first.admit(socket);
      return;
    }
    inputOf(socket).set('opening', true);
    import('./choice.ts')
      .then(({ serveDialects }) => {
        inputOf(socket).set('opening', false);
        serveDialects(socket, context, [first, ...others]);
      })
      .catch((error: unknown) => {
        context.log.error('Internal error while opening an AMQP 1.0 connection', { error });
        socket.destroy();
      });
  };
  return [{ firstBytes: PROTOCOL_HEADERS, admit }];
}
