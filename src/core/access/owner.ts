/**
 * An owner is the principal on whose behalf something goes on working, together with its user's generation. For the first user of a name
 * it is just the principal. An earlier release finds no right for any other owner, and so pauses its deliveries.
 */
import type { Client, Gatekeeper } from './gatekeeper.ts';
import { nameOf } from './principal.ts';
import { NO_HOST } from './resource.ts';

const GENERATION = /\0#\d+$/;
/** Ends the principal of a user who has been removed. It has no rights. */
const FORMER = '\0#former';

export function ownerOf(client: Pick<Client, 'principal' | 'generation'>): string {
  const generation = client.generation();
  return generation === 0 ? client.principal : `${client.principal}\0#${generation}`;
}

export function principalOfOwner(owner: string): string {
  return owner.replace(GENERATION, '');
}

export function isFormerUser(principal: string): boolean {
  return principal.endsWith(FORMER);
}

/** The client whose rights apply to what an owner has set up. It has none if the owner was removed, whoever has its name now. */
export function clientOfOwner(gate: Pick<Gatekeeper, 'clientOf'>, owner: string): Client {
  const client = gate.clientOf(principalOfOwner(owner), NO_HOST);
  return ownerOf(client) === owner ? client : gate.clientOf(nameOf(owner) + FORMER, NO_HOST);
}
