/** Turns AMQP's permission checks into grants. They are a session's only way to messages. */
import type { Broker } from '../../../core/broker-api.ts';
import { STORE_FEATURE_KIND, useStoreFeature } from '../../../core/ports/store-features.ts';
import { requirePermission, PUBLISH_RIGHTS, type Caller } from './permissions.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import type { PublishGrant, ReadGrant, Grants } from '../../../core/access/grants.ts';

interface Grantee extends Caller {
  readonly grants: Grants;
}

/** Throws 403. */
export function grantPublish(
  caller: Grantee,
  exchange: string,
  routingKeys: readonly string[],
): PublishGrant {
  PUBLISH_RIGHTS.each.target(caller, exchange, routingKeys);
  return ownBrokerOf(caller);
}

/** Throws 403. */
export function grantRead(caller: Grantee, queue: string): ReadGrant {
  requirePermission(caller, 'read', 'queue', queue);
  return ownBrokerOf(caller);
}

/** For changing a delivery while settling it, which RabbitMQ does not check, but the access rules do. Throws 403. */
export function grantModify(caller: Grantee, queue: string): Pick<Broker, 'browse' | 'commit'> {
  if (caller.access.asksAlways) requirePermission(caller, 'read', 'queue', queue);
  return ownBrokerOf(caller);
}

/** Notes that the store now needs a feature, which takes no permission. Undefined if it is noted already. */
export function useFeature(
  caller: Pick<Grantee, 'grants'>,
  feature: Parameters<typeof useStoreFeature>[0],
): Promise<unknown> | undefined {
  const broker = ownBrokerOf(caller);
  if (broker.registry.get(STORE_FEATURE_KIND, feature) !== undefined) return undefined;
  return broker.change([useStoreFeature(feature)]);
}
