import { need, type Need } from './declarations.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { ACCESSES, ADMINISTRATION, RESOURCE_KINDS } from '../../../core/access/resource.ts';

/** Every right to every kind of channel under the name `polymq.admin`. */
export function administrator(): readonly Need[] {
  return RESOURCE_KINDS.flatMap((kind) => ACCESSES.map((access) => need(access, kind, ADMINISTRATION)));
}

export function isAdministrator(client: Client): boolean {
  return RESOURCE_KINDS.every((kind) =>
    ACCESSES.every((access) => client.may({ kind, access, channel: ADMINISTRATION })),
  );
}
