import type { ConnectorContext, ListeningConnector } from '../kit/connector.js';
import type { AwsConfig } from './config.js';
import { AwsConnector } from './connector.js';
import { withNamespaces } from './namespaces/namespaces.js';
import type { Triggers } from './triggers/triggers.js';

export { awsConfigSchema } from './config.js';
export type { AwsConfig } from './config.js';

/** Makes the AWS connector: SQS and SNS on one port. */
export function createAwsConnector(
  context: ConnectorContext,
  config: AwsConfig,
  hasNamespaces = false,
  triggers?: Triggers,
): ListeningConnector {
  return new AwsConnector(context, hasNamespaces ? withNamespaces(config) : config, triggers);
}
