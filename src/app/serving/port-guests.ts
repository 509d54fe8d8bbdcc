import type { Socket } from 'node:net';
import type { Connector, ConnectorContext } from '../../connectors/kit/connector.ts';
import { dialectGuests } from '../../transport/amqp10/sharing/guests.ts';
import type { PortGuest } from '../../transport/net/shared-port.ts';
import type { Config } from '../settings.ts';
import { DESCRIPTORS, enabledConnectors } from './connectors.ts';

type Context = Pick<ConnectorContext, 'bodies' | 'clock' | 'identity' | 'log' | 'tls' | 'version'>;

/** The enabled connectors that share the port of a listener. One that is not among the `running` yet, or any more, closes its connections. */
export function portGuests(
  config: Config,
  listener: string,
  running: readonly Connector[],
  context: Context,
): readonly PortGuest[] {
  const enabled = enabledConnectors(config);
  const admitTo = (connector: string, name: string) => (socket: Socket) => {
    context.identity.sharedPort?.sockets.add(socket);
    const found = running.find((one) => one.name === connector);
    if (found === undefined) socket.destroy();
    else found.admit(name, socket);
  };
  const byFirstBytes = enabled.flatMap((descriptor) =>
    (descriptor.sharedListeners ?? [])
      .filter(({ on }) => on === listener)
      .map(({ name, firstBytes }) => ({ firstBytes, admit: admitTo(descriptor.name, name) })),
  );
  // A connector that opens another one's port has that port's dialects too.
  const shared = enabled.flatMap(({ sharedListeners = [] }) => sharedListeners);
  const port = shared.find(({ name }) => name === listener)?.on ?? listener;
  const dialects = enabled.flatMap((descriptor) => {
    const dialect = descriptor.dialect?.(config, context.version);
    const name = dialect?.listeners[port];
    return dialect && name !== undefined ? { ...dialect, admit: admitTo(descriptor.name, name) } : [];
  });
  const isHandedOver = enabled.some((one) => one.listeners(config).some(({ name }) => name === port));
  if (port !== listener && (isHandedOver || dialects.length === 1)) return [];
  const [preferred] = DESCRIPTORS.flatMap((descriptor) => descriptor.defaultDialect?.(config) ?? []);
  return [...dialectGuests(dialects, preferred, context), ...byFirstBytes];
}
