// Subscriptions that export to another Google product. Polymq stores their settings and keeps their messages.
import type { RelaxedSettings } from '../../kit/relaxed-settings.ts';
import { invalidArgument } from '../errors.ts';
import type { ResourceCheck } from '../extensions.ts';
import { subscriptionChannel } from '../names/resource-names.ts';
import { exportsOf, type Export } from '../registry/subscription-rules.ts';
import type { GcpServices } from '../services.ts';
import type { Subscription } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';

const SETTING = 'CONNECTORS_PUB_SUB_ACCEPT_EXPORTS';

function addedExport(subscription: Subscription, before: Subscription | undefined): Export | undefined {
  return exportsOf(subscription).find((one) => before === undefined || !exportsOf(before).includes(one));
}

/** Throws `invalid-argument` for a new export while the setting is off. A stored one stays usable. */
export function requireAcceptedExport(
  { config }: GcpServices,
  subscription: Subscription,
  before: Subscription | undefined,
): void {
  const added = addedExport(subscription, before);
  if (added !== undefined && !config.acceptExports)
    throw invalidArgument(
      `Export to other products (${added.field}) is not supported. Set ${SETTING}=true to keep the messages in the subscription instead.`,
    );
}

export function warnOfExport(
  { catalog, log }: GcpServices,
  relaxed: RelaxedSettings,
): ResourceCheck<Subscription> {
  return (subscription, before) => {
    const added = addedExport(subscription, before);
    if (added === undefined) return;
    const { name } = subscription;
    const channel = subscriptionChannel(catalog.projects.keyOf(name, 'subscriptions'));
    log.warn(
      `Nothing is exported to ${added.product}: the subscription '${name}' only keeps its messages. Read them with \`polymq peek ${channel}\`.`,
      { unsupported: added.field },
    );
    relaxed.warn(SETTING, true, `Subscription '${name}' has a ${added.field}.`);
  };
}
