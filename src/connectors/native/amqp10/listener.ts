import type { ConnectorContext } from '../../kit/connector.js';
import { HostedConnection } from '../../kit/hosting/hosted-connection.js';
import type { Session, SessionContext } from '../../kit/hosting/protocol.js';
import { TcpListener } from '../../../transport/net/tcp-listener.js';
import type { NativeApi } from '../grpc/api.js';
import type { NativeService } from '../service.js';
import { AMQP10_LISTENER, type Amqp10Config } from './config.js';

/** Takes the connections of KubeMQ's dialect, and loads its code with the first. It is bound only if it has a port of its own. */
export function amqp10Listener(
  context: ConnectorContext,
  config: Amqp10Config,
  native: { readonly service: NativeService; readonly api: NativeApi },
): TcpListener {
  const { host, clock, log, placement, tls } = context;
  const plan = context.planOf?.(AMQP10_LISTENER);
  let loading: Promise<(session: SessionContext) => Session> | undefined;
  const load = async (): Promise<(session: SessionContext) => Session> => {
    try {
      return (await import('./dialect.js')).sessionOpener({
        ...native,
        config,
        tls,
        identity: context.identity,
      });
    } catch (error) {
      loading = undefined;
      log.error("Failed to load the protocol's code", { error });
      throw error;
    }
  };
  return new TcpListener({
    name: { listener: AMQP10_LISTENER, node: placement?.node },
    host,
    port: plan?.port ?? 0,
    tls: plan?.tls,
    connectionsMax: config.maxConnections,
    connectionsSetting: 'CONNECTORS_AMQP10_MAX_CONNECTIONS',
    clock,
    log,
    accept: (socket) =>
      new HostedConnection(context, { listener: AMQP10_LISTENER, socket }, (loading ??= load())),
  });
}
