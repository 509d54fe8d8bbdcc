// Who has chosen where a share group's records are copied. The group can get further topics at any time, so each copy is checked (ADR-0100).
import { isDeepStrictEqual } from 'node:util';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { Change, RegistryView } from '../../../core/registry/types.ts';

/** By group id. It is an entry of its own, because earlier releases refuse an unknown name among a group's settings. */
export const DEAD_LETTER_OWNERS_KIND = 'kafka.dead-letter-owners';

/** A user, with the host from which it has changed the setting. */
export type DeadLetterOwner = Pick<Client, 'principal' | 'origin'> & {
  /** See `Client.generation`. Absent: 0. */
  readonly generation?: number;
};

interface OwnersRecord {
  /** The entry counts only for this dead-letter topic, because an earlier release changes the setting without it. */
  readonly topic: string;
  readonly ofTopic?: DeadLetterOwner;
  /** Who has turned copies on since the topic was chosen. */
  readonly ofCopies?: DeadLetterOwner;
}

/** What one change of a group's settings does to its dead letters. */
export interface DeadLetterChoice {
  readonly namesTopic: boolean;
  readonly turnsCopiesOn: boolean;
  /** Undefined for the configuration, and on a broker without access rules. */
  readonly owner: DeadLetterOwner | undefined;
}

function recordOf(registry: RegistryView, groupId: string, topic: string): OwnersRecord {
  const record = registry.get<OwnersRecord>(DEAD_LETTER_OWNERS_KIND, groupId)?.value;
  return record?.topic === topic ? record : { topic };
}

/** The users who must be allowed to read a record for it to be copied to `topic`. */
export function deadLetterOwners(registry: RegistryView, groupId: string, topic: string): DeadLetterOwner[] {
  const { ofTopic, ofCopies } = recordOf(registry, groupId, topic);
  return [ofTopic ?? [], ofCopies ?? []].flat();
}

/** The changes that go with new settings, whose dead-letter topic is `topic`. A user who names the topic takes over from all earlier owners. */
export function ownerChanges(
  registry: RegistryView,
  groupId: string,
  topic: string,
  { namesTopic, turnsCopiesOn, owner }: DeadLetterChoice,
): Change[] {
  let { ofTopic } = recordOf(registry, groupId, topic);
  let ofCopies = registry.get<OwnersRecord>(DEAD_LETTER_OWNERS_KIND, groupId)?.value.ofCopies;
  if (namesTopic) ofTopic = owner;
  // A configuration that names its topic again must not take over copies that a user has turned on.
  if (namesTopic && owner !== undefined) ofCopies = undefined;
  else if (turnsCopiesOn) ofCopies = owner;
  const value: OwnersRecord = { topic, ...(ofTopic && { ofTopic }), ...(ofCopies && { ofCopies }) };
  const stored = registry.get(DEAD_LETTER_OWNERS_KIND, groupId);
  const entry = { kind: DEAD_LETTER_OWNERS_KIND, key: groupId, expected: stored?.version ?? 0 };
  if (topic === '' || (ofTopic ?? ofCopies) === undefined)
    return stored === undefined ? [] : [{ do: 'remove', ...entry }];
  return isDeepStrictEqual(value, stored?.value) ? [] : [{ do: 'put', ...entry, value }];
}
