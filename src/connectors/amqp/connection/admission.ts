import type { Socket } from 'node:net';
import type { Identity } from '../access/access-policy.js';
import type { Vhost } from '../topology/vhost.js';
import { ReplyError } from '../wire/reply.js';
import type { ConnectionContext } from './context.js';
import { QuotaExceeded } from '../../kit/quotas/quota.js';

/** Lets a user who has logged in open a virtual host. Throws 530 without the permission, and at a limit on connections. */
export function admitToVhost(
  {
    access,
    clients,
    limits,
    topology,
  }: Pick<ConnectionContext, 'access' | 'clients' | 'limits' | 'topology'>,
  identity: Identity,
  name: string,
  socket: Socket,
): Vhost {
  if (!access.mayOpen(identity, name))
    throw new ReplyError(530, `access to vhost '${name}' refused for user '${identity.user}'`);
  limits.requireConnection(name, identity.user);
  try {
    clients.quotas?.of(identity.user)?.connect(socket);
  } catch (caught) {
    throw caught instanceof QuotaExceeded ? new ReplyError(530, caught.message) : caught;
  }
  // This creates the virtual host, so it comes after the checks.
  return topology.openVhost(name);
}
