import type { CoreHooks } from '../kit/core-hooks.ts';
import { GCP_VIEW } from './messages/message-events.ts';
import { GCP_PROTOCOL, translateOrigin } from './messages/message-mapping.ts';
import { DEAD_LETTER_SCHEME, exportsOf } from './registry/subscription-rules.ts';
import type { GcpServices } from './services.ts';
import { deadLetterRouter } from './subscriber/dead-letter-router.ts';
import { FAILURE_NAMES } from '../../transport/grpc/status-codes.ts';

const TOPIC_PREFIX = 'gcp.';
const SUBSCRIPTION_PREFIX = 'gcp.sub.';

export function gcpHooks(services: GcpServices): CoreHooks {
  const isExactlyOnce = (name: string): boolean =>
    services.catalog.subscription(name.slice(SUBSCRIPTION_PREFIX.length))?.resource
      .enableExactlyOnceDelivery === true;
  const isSink = (name: string): boolean => {
    const info = services.catalog.subscription(name.slice(SUBSCRIPTION_PREFIX.length));
    return info !== undefined && exportsOf(info.resource).length > 0;
  };
  return {
    // Messages with an ordering key are in ordered groups, which the core knows by itself.
    channels: {
      [SUBSCRIPTION_PREFIX]: {
        view: { ...GCP_VIEW, isSink },
        guaranteesOf: (name) => ({ ordered: false, exactlyOnce: isExactlyOnce(name) }),
      },
      [TOPIC_PREFIX]: { view: GCP_VIEW, guaranteesOf: () => ({ ordered: false, exactlyOnce: false }) },
    },
    // An operation's rights are checked before it runs, by the names in its request.
    registryRules: { 'gcp.': () => [] },
    translators: { [GCP_PROTOCOL]: translateOrigin },
    faultErrors: { [TOPIC_PREFIX]: { names: FAILURE_NAMES } },
    routers: { [DEAD_LETTER_SCHEME]: deadLetterRouter(services) },
  };
}
