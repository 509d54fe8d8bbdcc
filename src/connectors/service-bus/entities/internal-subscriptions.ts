import type { Change } from '../../../core/registry/types.js';
import type { ServerContext } from '../../kit/hosting/protocol.js';
import { attachInternalSubscriptions } from '../../kit/resources/attach-subscriptions.js';
import { defaultRule } from '../rules/rule.js';
import { creationOf } from './changes.js';
import { DEFAULT_SETTINGS, entityOf, subscriptionPath, type Entity, type EntityRecord } from './entity.js';

/** Subscribes the routes that wait for a new topic. */
export function topicInternalSubscriptions(
  { ownBroker: broker, clock, ids }: ServerContext,
  topic: Entity,
): readonly Change[] {
  const source = { kind: 'servicebus-topic', id: topic.key, channel: topic.channel };
  return attachInternalSubscriptions({ broker, ids }, source, (name) => {
    const now = clock.now();
    const value: EntityRecord = {
      kind: 'subscription',
      path: subscriptionPath(topic.path, name),
      id: ids.uuid(),
      settings: DEFAULT_SETTINGS,
      rules: [defaultRule(now)],
      createdAt: now,
      updatedAt: now,
    };
    const entity = entityOf({ key: value.path.toLowerCase(), value, version: 1 });
    // The batch writes the topic already.
    const changes = creationOf(entity, value, topic).filter(
      (one) => one.do !== 'put' || one.key !== topic.key,
    );
    return { queue: entity.channel, changes };
  });
}
