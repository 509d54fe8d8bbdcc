import type { Connector, ConnectorContext } from '../connectors/kit/connector.js';
import type { Config } from './settings.js';

type Makers = Map<string, (context: ConnectorContext) => Connector>;

/**
 * Loads the connectors that the configuration turns on; gives what makes them, by name, in the order they start. One that is off is not
 * loaded: its code and its packages would stay in memory for nothing.
 */
export async function loadConnectors({ grpc, rest, connectors }: Config): Promise<Makers> {
  const makers: Makers = new Map();
  if (grpc.enable || rest.enable) {
    const { createNativeConnector } = await import('../connectors/native/index.js');
    makers.set('native', (context) => createNativeConnector(context, grpc, rest));
  }
  if (connectors.aws.enable) {
    const { createAwsConnector } = await import('../connectors/aws/index.js');
    makers.set('aws', (context) => createAwsConnector(context, connectors.aws));
  }
  if (connectors.gcp.enable) {
    const { createGcpConnector } = await import('../connectors/gcp/index.js');
    makers.set('gcp', (context) =>
      createGcpConnector(context, connectors.pubSub, connectors.gcp.enableReflection),
    );
  }
  if (connectors.amqp.enable) {
    const { createAmqpConnector } = await import('../connectors/amqp/index.js');
    makers.set('amqp', (context) => createAmqpConnector(context, connectors.amqp));
  }
  return makers;
}

export async function createConnectors(
  context: ConnectorContext,
  config: Config,
  wanted: (name: string) => boolean,
): Promise<readonly Connector[]> {
  const makers = [...(await loadConnectors(config))].filter(([name]) => wanted(name));
  return makers.map(([component, make]) => make({ ...context, log: context.log.child({ component }) }));
}
