/** The way from `Grants` to the unchecked broker. Session code may not import this file (ADR-0010). */
import type { OwnBroker } from '../own-broker.ts';
import { WITHOUT_RULES, type Unchecked } from './authority.ts';
import type { Granted, Grants } from './grants.ts';
import type { Access } from './resource.ts';
import type { Change } from '../registry/types.ts';

/** The broker when it acts for no client, as when it applies its configuration file. */
export const BROKER_ITSELF: Unchecked = { ...WITHOUT_RULES };

const OWN = Symbol('own broker');

interface OwnGrants extends Grants {
  readonly [OWN]: OwnBroker & Granted;
}

/** A grant is the broker itself under a narrower type, so it costs only its check. */
export function createGrants(broker: OwnBroker): Grants {
  const own = broker as OwnBroker & Granted;
  const after =
    (access: Access) =>
    (...[client, kind, channel]: Parameters<Grants['toPublish']>): typeof own => {
      client.require(kind, access, channel);
      return own;
    };
  const grants: OwnGrants = {
    [OWN]: own,
    toPublish: after('write'),
    toReplay: after('read'),
    toManage: after('manage'),
  };
  return grants;
}

/** For a connector's background work, and for the module that checks its protocol's own permissions. It serves as any grant. */
export function ownBrokerOf({ grants }: { readonly grants: Grants }): OwnBroker & Granted {
  return (grants as OwnGrants)[OWN];
}

const ownChanges = new WeakSet<Change>();

/** Marks a change that the broker adds to a client's batch. It is neither checked against the client's rights nor audited. */
export function asOwnChange(change: Change): Change {
  ownChanges.add(change);
  return change;
}

export function isOwnChange(change: Change): boolean {
  return ownChanges.has(change);
}
