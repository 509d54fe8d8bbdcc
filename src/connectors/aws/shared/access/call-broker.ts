import type { Client } from '../../../../core/access/gatekeeper.ts';
import { ownBrokerOf } from '../../../../core/access/own-authority.ts';
import type { Broker } from '../../../../core/broker-api.ts';
import { withMethods } from '../../../kit/access/with-methods.ts';
import { topicResource, topicUsedBy, type Asked } from './requirements.ts';
import type { AwsContext } from '../context.ts';

/**
 * The broker for a call that has passed its operation's access check. An SNS operation changes records and internal queues that have no
 * access rules of their own, so its changes go through the connector's broker.
 */
export function brokerForCall(client: Client, asked: Asked & { readonly services: AwsContext }): Broker {
  const { service, operation, services } = asked;
  if (service !== 'sns' || operation === 'Publish' || operation === 'PublishBatch') return client.broker;
  return withMethods(client.broker, {
    async change(changes) {
      const versions = await ownBrokerOf(services).change(changes);
      client.noteChange(operation, topicResource(topicUsedBy(asked)));
      return versions;
    },
  });
}
