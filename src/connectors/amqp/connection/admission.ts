import type { Socket } from 'node:net';
import { ANY_ACCESS } from '../../../core/access/resource.ts';
import { clientFor } from '../access/access-policy.ts';
import type { Identity } from '../model/clients.ts';
import { Vhost } from '../topology/vhost.ts';
import { ReplyError } from '../wire/reply.ts';
import type { ConnectionContext } from './context.ts';
import { QuotaExceeded } from '../../kit/quotas/quota.ts';
import { AMQP_POINTS } from '../strict-points.ts';

/** Lets a user who has logged in open a virtual host. Throws 530 without the permission, and at a limit on connections. */
export function admitToVhost(
  { access, clients, limits, requireListed, strict, topology }: ConnectionContext,
  identity: Identity,
  name: string,
  socket: Socket,
): Vhost {
  requireListed?.();
  if (!access.mayOpen(identity, name)) {
    const channel = topology.mapping.wholeVhost(name);
    clientFor(clients, identity).noteRefusal({ kind: 'queue', access: 'read', channel }, ANY_ACCESS);
    throw new ReplyError(530, `access to vhost '${name}' refused for user '${identity.user}'`);
  }
  const isNew = name !== '/' && topology.vhosts.known(name) === undefined;
  if (isNew) {
    // A name that is refused anyway is no point of strict mode.
    topology.mapping.vhostSegment(name);
    strict.hit(
      AMQP_POINTS['rabbitmq-unknown-vhost'],
      name,
      `A client connects to the virtual host '${name}', which has not been created.`,
      (_, label) => new ReplyError(530, `vhost ${name} not found${label}`, { setting: 'STRICT_ENABLE' }),
    );
  }
  limits.requireConnection(name, identity.user);
  try {
    clients.quotas?.of(identity.user)?.connect(socket);
  } catch (caught) {
    throw caught instanceof QuotaExceeded ? new ReplyError(530, caught.message) : caught;
  }
  // Unless users are isolated, every login may connect. One that can do nothing there gets an empty stand-in, which is not kept.
  if (isNew && !access.hasRightIn(identity, name)) return new Vhost(name);
  // This creates the virtual host, so it comes after the checks.
  return topology.vhosts.open(name);
}
