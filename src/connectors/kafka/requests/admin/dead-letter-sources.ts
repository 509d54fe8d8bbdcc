// The rights that a change of a group's settings needs for its dead letters, which the broker writes with its own authority.
import type { Client } from '../../../../core/access/gatekeeper.ts';
import { AccessDenied } from '../../../../core/access/resource.ts';
import { mayCopyFrom } from '../../access/copy-rights.ts';
import type { DeadLetterChoice } from '../../groups/dead-letter-owners.ts';
import { sharedTopicsOf } from '../../groups/share/windows.ts';
import type { Call } from '../../session/handler.ts';
import { groupChannelOf } from '../../session/rights.ts';
import { channelOf } from '../../topics/names.ts';

/** Throws AccessDenied unless the caller may have the records of the group's present topics copied. */
export async function requireSources(
  call: Pick<Call, 'shared'> & { readonly client: Client },
  groupId: string,
  choice: DeadLetterChoice,
): Promise<void> {
  const { owner, namesTopic, turnsCopiesOn } = choice;
  if (owner === undefined || !(namesTopic || turnsCopiesOn)) return;
  const { client, shared } = call;
  if (!client.isIsolated && (shared.authorizer.rules?.count ?? 0) === 0) return;
  const group = await shared.groups.describe({ groupId });
  const closed = sharedTopicsOf(shared.groupSettings.registry, group ?? {}).find(
    ({ name }) => !mayCopyFrom(shared.authorizer, owner, name),
  );
  if (closed === undefined) return;
  client.noteRefusal({ kind: 'log', access: 'read', channel: channelOf(closed.name) });
  // The refusal must not reveal the topic's name.
  const requirement = { kind: 'log', access: 'read', channel: groupChannelOf(groupId) } as const;
  throw new AccessDenied(client.clientId, requirement, 'read every topic of');
}
