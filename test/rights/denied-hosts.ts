/* Denials that name a host. Only Kafka's resources have ACLs, so these tests let one ACL stand for the channels of every protocol. */
import { vi } from 'vitest';
import { ConnectorCredentials } from '../../src/app/serving/credentials.ts';

/** The tests' clients connect from here. */
export const OWN_NETWORK = '127.0.0.0/8';
/** A range for documentation. It appears only in ACLs. */
export const OTHER_NETWORK = '192.0.2.0/24';

const TOPIC = 2;
const GROUP = 3;
const TRANSACTION = 5;
const PREFIXED = 4;
const ALL = 2;
const DENY = 2;

/** The ACLs that deny a user all of Kafka's resources whose names begin with `prefix`. */
export function denials(user: string, host: string, prefix: string) {
  return [TOPIC, GROUP, TRANSACTION].map((resourceType) => ({
    resourceType,
    resourceName: prefix,
    resourcePatternType: PREFIXED,
    principal: `User:${user}`,
    host,
    operation: ALL,
    permissionType: DENY,
  }));
}

/** Until the test ends, a channel that contains such a name counts as the topic of that name, as if it were its alias. */
export function applyAclsToAllChannels(name: RegExp): void {
  vi.spyOn(ConnectorCredentials.prototype, 'resourceOf').mockImplementation((channel) => {
    const [found] = name.exec(channel) ?? [];
    return found === undefined ? undefined : { type: 'topic', name: found };
  });
}
