// Applies the users, the protocols' own lists and the declarations of a changed configuration to a running broker.
import type { Broker } from '../../core/broker-api.ts';
import { describeUserChanges } from '../../ops/security/change-audit.ts';
import type { Security } from '../../ops/security/security.ts';
import type { InstanceParts } from '../instance.ts';
import type { ConnectorCredentials } from '../serving/credentials.ts';

interface Parts extends Pick<InstanceParts, 'configWatch' | 'config' | 'log'> {
  readonly security: Security;
  readonly credentials: ConnectorCredentials;
  /** Applies the declarations of `configWatch.latest`, unless they are as before. */
  readonly declare: () => Promise<void>;
  /** Undefined until the store is open. */
  readonly broker: () => Broker | undefined;
}

/** Call it before `security.start`. */
export function followConfig({
  configWatch: watch,
  config,
  log,
  security,
  credentials,
  declare,
  broker,
}: Parts): void {
  if (watch?.hasFiles !== true) return;
  // A node that joins its cluster again begins with what it had last.
  let { users, version: declaredAt } = watch;
  security.redeclareUsers(users);
  credentials.replaceLists(watch.latest);
  const refresh = async (): Promise<boolean> => {
    await watch.check((fresh) => credentials.checkDeclared(fresh), log);
    const hasNewUsers = security.redeclareUsers(watch.users);
    if (hasNewUsers) security.audit.recordReload(describeUserChanges(users, watch.users));
    ({ users } = watch);
    const listChanges = credentials.replaceLists(watch.latest);
    security.audit.recordReload(listChanges);
    if (listChanges.length > 0) security.checkProviderNames();
    const hasChanged = hasNewUsers || listChanges.length > 0;
    const served = broker();
    if (hasChanged && served !== undefined) {
      security.warnOfHiddenUsers(served);
      security.warnOfListedStrangers();
      await security.recordDeclaredUsers(served);
    }
    if (declaredAt !== watch.version) {
      const { version } = watch;
      await declare();
      declaredAt = version;
    }
    return hasChanged;
  };
  security.watch({ name: 'configuration', everySeconds: config.security.autoReload, refresh });
}
