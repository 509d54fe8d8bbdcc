import { topicResource } from '../../shared/access/requirements.js';
import type { Call } from '../../shared/calls/operation.js';
import type { Topic } from '../topics/topic-registry.js';

import type { Publication } from './publication.js';
import type { InjectedFault } from '../../../../core/ports/faults.js';

/** Runs a client's Publish or PublishBatch under the faults of its topic. Rejects with `InjectedFault`. */
export function publishWithFaults<T>(
  { services: { faults } }: Call,
  { topic, publications }: { readonly topic: Topic; readonly publications: readonly Publication[] },
  publish: () => Promise<T>,
): Promise<T> {
  if (faults?.isActive !== true) return publish();
  const resource = topicResource(topic.name);
  const subjects = publications.map(({ messageId }) => ({ resource, messageId }));
  return faults.calls.run({ operation: 'send', subjects }, publish);
}

/** The `partial` fault that refuses one message. */
export function partialFaultOf(
  { services }: Call,
  topic: Topic,
  { messageId }: Publication,
): InjectedFault | undefined {
  return services.faults?.calls.failEntry('send', { resource: topicResource(topic.name), messageId });
}
