// What a file can declare of Kafka.
import { BrokerError } from '../../../core/errors.ts';
import { declarationsIn, listsAt, type DeclaredResources } from '../../kit/declared/declared-kinds.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { ConnectorResources } from '../../kit/resources/resources.ts';
import type { KafkaConfig } from '../config.ts';
import { brokerErrorOf } from '../resources/errors.ts';
import { RegistryError } from '../schema-registry/errors.ts';
import type { Shared } from '../shared.ts';
import { aclKind, quotaKind, wantedAcls, wantedQuotas } from './access-kinds.ts';
import { groupSettingsKind } from './settings-kinds.ts';
import { subjectKind, wantedSubjects } from './subject-kind.ts';
import { topicKind, wantedTopics } from './topic-kind.ts';

export async function declaredResources(
  context: ServerContext,
  shared: Shared,
  resources: ConnectorResources,
): Promise<DeclaredResources> {
  const { log } = context;
  return {
    kinds: [
      // Denials are added first and removed last, so that nobody has more rights in between than before and after.
      aclKind(shared, false),
      aclKind(shared, true),
      quotaKind(shared),
      topicKind(context, shared, resources),
      groupSettingsKind(shared),
      subjectKind(await shared.schemaRegistry.openStore({ isUse: false }), log),
    ],
    wanted(lists) {
      const list = listsAt<KafkaConfig>(lists, 'connectors.kafka');
      return [
        ...wantedAcls(shared, list('acls'), log),
        ...wantedQuotas(shared, list('quotas'), log),
        ...wantedTopics(context, list('topics')),
        ...declarationsIn('connectors.kafka.groups', 'kafka-group-settings', list('groups')),
        ...wantedSubjects(list('subjects')),
      ];
    },
    brokerErrorOf: (caught) =>
      caught instanceof RegistryError
        ? new BrokerError(caught.status >= 500 ? 'unavailable' : 'invalid-argument', caught.message)
        : brokerErrorOf(caught),
  };
}
