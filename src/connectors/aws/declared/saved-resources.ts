import type { SavedResources } from '../../kit/connector.ts';
import { PROGRESS_KIND, SCHEDULE_KIND } from '../event-model/scheduler/records.ts';
import type { SubscriptionRecord } from '../sns/subscriptions/subscription.ts';
import { SUBSCRIPTION_KIND, TOPIC_KIND } from '../sns/topics/topic-registry.ts';
import { SIGNING_KIND } from '../sns/webhooks/signing.ts';
import { RULE_KIND } from '../event-model/events/records.ts';
import { TOKEN_KIND } from '../sns/subscriptions/tokens.ts';
import { DELETED_KIND } from '../sqs/queues/deleted-queues.ts';
import type { EndpointContext } from '../requests/context.ts';

const TIME_FIELDS = new Map([
  [SCHEDULE_KIND, ['activeSince']],
  [PROGRESS_KIND, ['time']],
  [RULE_KIND, ['scheduledAt']],
  [TOPIC_KIND, ['archivedSince']],
  [TOKEN_KIND, ['createdAt']],
  [DELETED_KIND, ['deletedAt']],
]);

/** A reset keeps the signing key, which endpoints cache, what schedules have fired, and the confirmations of the subscriptions that it returns to. */
export function saveResources({ broker, moveTasks, lazy }: EndpointContext): SavedResources {
  const pending = broker.registry
    .list<SubscriptionRecord>(SUBSCRIPTION_KIND)
    .filter(({ value }) => value.pendingToken !== undefined);
  const confirmed = new Map<string, SubscriptionRecord | undefined>(
    pending.map(({ key }) => [key, undefined]),
  );
  broker.registry.watch(SUBSCRIPTION_KIND, (key, entry) => {
    const record = entry?.value as SubscriptionRecord | undefined;
    if (confirmed.has(key) && record?.pendingToken === undefined)
      confirmed.set(key, confirmed.get(key) ?? record);
  });
  return {
    async restore() {
      await lazy.beforeReset();
      await moveTasks.workers.stop();
    },
    timeFieldsOf: (kind) => TIME_FIELDS.get(kind),
    revise: (kind, key, { saved, current }) => {
      if (kind === SIGNING_KIND || kind === PROGRESS_KIND) return current;
      return kind === SUBSCRIPTION_KIND && saved !== undefined ? (confirmed.get(key) ?? saved) : saved;
    },
  };
}
