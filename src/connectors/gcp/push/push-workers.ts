import { parseAllowList } from '../../../transport/outgoing/allow-list.js';
import { OutgoingHttp } from '../../../transport/outgoing/http-client.js';
import type { SubscriptionInfo } from '../registry/records.js';
import type { GcpServices } from '../services.js';
import { isHeldByTransforms } from '../transforms/transforms-off.js';
import { subscriptionTarget } from '../requests/routing.js';
import { isPush } from './push-endpoint.js';
import { PushSender, type PushContext } from './push-sender.js';
import { PUSH_LIMITS } from './limits.js';
import { Supervisor } from '../../kit/delivery/supervisor.js';
import { pushRunAsUser } from './push-owner.js';

/** Runs a sender for each push subscription whose partition this node leads. */
export function pushWorkers(context: PushContext): Supervisor<SubscriptionInfo, PushSender> {
  const { catalog, config, placement } = context.services;
  return new Supervisor<SubscriptionInfo, PushSender>(context.services, {
    kind: 'Pub/Sub subscription',
    keys: () => Array.from(catalog.subscriptions(), ({ id }) => id),
    find: (id) => catalog.subscription(id),
    watch: (changed) => [catalog.onSubscription((id) => changed(id))],
    // Requests in flight may finish if the subscription only switches to pull.
    placeOf: (info) =>
      isPush(info.resource) && !isHeldByTransforms(config, info) ? subscriptionTarget(info.id) : undefined,
    isSame: (before, now) => before.record.createdAt === now.record.createdAt,
    ownerOf: ({ id, record }) => pushRunAsUser(id, record),
    start: (info, pause) =>
      placement.isHere(subscriptionTarget(info.id)) ? new PushSender(context, info, pause) : undefined,
  });
}

export function pushClient({ config, clock }: GcpServices): OutgoingHttp {
  const allow = parseAllowList(config.pushAllow);
  if (allow === undefined) throw new TypeError('CONNECTORS_PUB_SUB_PUSH_ALLOW is not a valid allow-list');
  return new OutgoingHttp({
    clock,
    allow,
    allowSetting: 'CONNECTORS_PUB_SUB_PUSH_ALLOW',
    connectionsPerHostMax: PUSH_LIMITS.windowMax,
  });
}
