import { Supervisor } from '../../../kit/delivery/supervisor.ts';
import type { RegistryIndex } from '../../../../core/registry/types.ts';
import { ReplayRun } from './replay-run.ts';
import type { Subscription, SubscriptionRecord } from '../subscriptions/subscription.ts';
import { SUBSCRIPTION_KIND, TOPIC_KIND } from '../topics/topic-registry.ts';
import { isUnderWay } from './replay-policy.ts';
import type { AwsContext } from '../../shared/context.ts';
import { AwsError } from '../../wire/error.ts';
import { SNS_ERRORS } from '../../shared/errors.ts';
import type { PublishContext } from '../publishing/context.ts';
import { ledgerChannel } from '../../shared/names.ts';
import { subscriptionRunAs } from '../subscriptions/owner.ts';

/** The limit on concurrent replays. */
const REPLAYS_MAX = 100;

const UNDER_WAY = 'under way';
const BY_STATE: RegistryIndex = {
  kind: SUBSCRIPTION_KIND,
  groupOf: ({ value }) => (isUnderWay((value as SubscriptionRecord).replay) ? UNDER_WAY : undefined),
};

/** The keys of the subscriptions whose replay is under way on any node. */
function replayingSubscriptions({ broker }: AwsContext): readonly string[] {
  return Array.from(broker.registry.scanGroup(BY_STATE, UNDER_WAY), ({ key }) => key);
}

/** Throws ReplayLimitExceeded if no more replays may start. */
export function checkReplayLimit(services: AwsContext): void {
  if (replayingSubscriptions(services).length < REPLAYS_MAX) return;
  throw new AwsError(
    SNS_ERRORS.replayLimitExceeded,
    `At most ${REPLAYS_MAX} replays can run at the same time.`,
  );
}

/** Replays archived messages to subscriptions. Replays are stored in the registry and survive a restart. */
export function superviseReplays(services: PublishContext): Supervisor<Subscription, ReplayRun> {
  const { broker, topics, publishGates } = services;
  const wake = (topic: string): void => {
    for (const [, run] of replays.entries()) if (run.topic === topic) run.update();
  };
  const replays: Supervisor<Subscription, ReplayRun> = new Supervisor<Subscription, ReplayRun>(services, {
    kind: 'replay of SNS subscription',
    keys: () => replayingSubscriptions(services),
    find(key) {
      const subscription = topics.findSubscription(key);
      return isUnderWay(subscription?.record.replay) ? subscription : undefined;
    },
    // A change of the topic may delete its archive.
    watch: (changed) => [topics.watchSubscriptions(changed), broker.registry.watch(TOPIC_KIND, wake)],
    placeOf: ({ record }) => ({ queue: ledgerChannel(record.topic) }),
    isSame: (before, now) => before.record.replay?.id === now.record.replay?.id,
    ownerOf: ({ record }) => subscriptionRunAs(record),
    // The runs of a subscription write their replay cursors to the same queue.
    isExclusive: true,
    start: (subscription, pause) => new ReplayRun(services, subscription, pause),
  });
  publishGates.onIdle = wake;
  return replays;
}
