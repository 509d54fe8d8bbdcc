import { ErrorCode, KafkaError } from '../wire/errors.ts';

export const GROUP_LIMITS = {
  /** A group id, a static member's instance id, a member id, and the names of protocols. */
  nameCharsMax: 1_000,
  /** With those that have been given an id and have not come back with it. */
  membersMax: 1_000,
  protocolsMax: 16,
  /** A member's metadata, and also its assignment. Both must fit into one registry entry, as Base64. */
  memberBytesMax: 320 * 1024,
  /** The metadata of all members of a group, and also their assignments. */
  groupBytesMax: 16 * 2 ** 20,
  /** What a group of the type `consumer` subscribes to. A member with all of it must fit into one registry entry. */
  subscribedTopicsMax: 1_000,
  subscribedPartitionsMax: 30_000,
  regexCharsMax: 10_000,
  /** As Kafka's `offset.metadata.max.bytes`. */
  offsetMetadataCharsMax: 4_096,
  /** The offsets of one commit, with their keys and metadata. */
  commitCharsMax: 8 * 2 ** 20,
  /** As Kafka's `group.share.max.size`. */
  shareMembersMax: 200,
  shareMemberIdCharsMax: 36,
  /** Of one connection. */
  shareSessionsMax: 100,
  /** The highest settings of a share group that a Kafka broker can be configured to allow. */
  deliveriesMax: 25,
  recordLocksMax: 10_000,
  lockMsMax: 3_600_000,
  /** A longer client id or rack is cut. */
  labelCharsMax: 255,
} as const;

/** Kafka allows the empty id for a consumer that commits offsets without joining. */
export function requireGroupId(groupId: string, { mayBeEmpty = false } = {}): void {
  if (groupId.length > GROUP_LIMITS.nameCharsMax || (groupId === '' && !mayBeEmpty))
    throw new KafkaError(
      ErrorCode.INVALID_GROUP_ID,
      `A group id must have between 1 and ${GROUP_LIMITS.nameCharsMax} characters.`,
    );
}

export function groupIsFull(groupId: string): KafkaError {
  const { membersMax, groupBytesMax } = GROUP_LIMITS;
  return new KafkaError(
    ErrorCode.GROUP_MAX_SIZE_REACHED,
    `Group '${groupId}' has reached its limit of ${membersMax} members or ${groupBytesMax} bytes of metadata.`,
  );
}
