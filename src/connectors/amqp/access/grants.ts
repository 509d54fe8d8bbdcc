/** Turns AMQP's permission checks into grants. They are a session's only way to messages. */
import type { Broker } from '../../../core/broker-api.ts';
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
  if (caller.access.hasRules) requirePermission(caller, 'read', 'queue', queue);
  return ownBrokerOf(caller);
}
