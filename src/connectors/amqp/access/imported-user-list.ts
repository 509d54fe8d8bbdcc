import type { Broker } from '../../../core/broker-api.ts';
import type { ImportedUserList } from '../../kit/access/identity.ts';
import { Limits } from './limits.ts';
import { CredentialList } from '../../kit/access/credential-list.ts';
import { LocalAccess } from './local-access.ts';

/** For `polymq users` and the console. It reads the registry once, because the connector runs on only one node. */
export function importedUserList(broker: Broker): ImportedUserList {
  const local = new LocalAccess(broker, new CredentialList([]));
  const limits = new Limits(broker, () => []);
  for (const part of [local, limits]) {
    part.start();
    part.stop();
  }
  return {
    howToChange:
      "is a RabbitMQ user. Change it in RabbitMQ's management API on this broker, or replace it with `polymq users add`",
    list() {
      const vhosts = new Map<string, string[]>();
      for (const { user, vhost } of local.permissions) vhosts.getOrInsert(user, []).push(`'${vhost}'`);
      return local.users
        .filter(({ imported }) => imported === 'secured')
        .map(({ name, passwordHash, tags }) => ({
          name,
          hasSecret: passwordHash !== '',
          note: `from RabbitMQ${tags.length > 0 ? ` as ${tags.join(' and ')}` : ''}, with permissions in ${vhosts.get(name)?.join(' ') ?? 'no vhost'}`,
        }));
    },
    async remove(name) {
      await local.removeUser(name);
      await limits.put('user', name, {});
    },
  };
}
