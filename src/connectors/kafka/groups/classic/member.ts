import { ownedCopy } from '../../../../base/memory/owned-bytes.ts';
import type { Timer } from '../../../../base/clock.ts';
import { decodeAssignment, decodeSubscription } from '../../wire/consumer-protocol.ts';
import { ErrorCode, KafkaError, MalformedRequest } from '../../wire/errors.ts';
import type { MemberDescription, Membership } from '../group.ts';
import { GROUP_LIMITS } from '../limits.ts';

export const NO_BYTES: Uint8Array = new Uint8Array(0);
/** The protocol type whose metadata and assignments name topics. */
export const CONSUMER = 'consumer';

interface Protocol {
  readonly name: string;
  readonly metadata: Uint8Array;
}

/** What a member says of itself when it joins. */
interface Profile {
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /** In the order of its preference. */
  readonly protocols: readonly Protocol[];
}

export interface JoinRequest extends Profile, Omit<Membership, 'generation'> {
  readonly protocolType: string;
  readonly version: number;
  /** The same for all requests of one connection. */
  readonly connectionKey?: string;
}

export interface JoinResult {
  readonly errorCode?: number;
  readonly memberId: string;
  readonly generationId?: number;
  readonly protocolType?: string;
  readonly protocolName?: string;
  readonly leader?: string;
  readonly skipAssignment?: boolean;
  readonly members?: { memberId: string; groupInstanceId: string | null; metadata: Uint8Array }[];
}

export interface SyncRequest extends Membership {
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Uint8Array }[];
}

export interface SyncResult {
  readonly protocolType: string;
  readonly protocolName: string;
  readonly assignment: Uint8Array;
}

export interface Member {
  id: string;
  profile: Profile;
  assignment: Uint8Array;
  /** Its JoinGroup or SyncGroup that waits. Its session cannot end meanwhile. */
  joining?: PromiseWithResolvers<JoinResult> | undefined;
  syncing?: PromiseWithResolvers<SyncResult> | undefined;
  session?: Timer;
  /** Of its first join, if this coordinator has seen that. */
  readonly joinedAt?: number;
  readonly connectionKey?: string | undefined;
  /** Fires when the connection of its latest request closes. */
  connection?: AbortSignal | undefined;
}

/** Bytes are Base64. */
export interface StoredMember extends Omit<Profile, 'protocols'> {
  readonly id: string;
  readonly protocols: readonly { readonly name: string; readonly metadata: string }[];
  readonly assignment: string;
}

export function storedMemberOf({ id, profile, assignment }: Member): StoredMember {
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
  const protocols = profile.protocols.map(({ name, metadata }) => ({ name, metadata: text(metadata) }));
  return { id, ...profile, protocols, assignment: text(assignment) };
}

export function memberOf({ id, assignment, ...profile }: StoredMember): Member {
  const protocols = profile.protocols.map(({ name, metadata }) => ({
    name,
    metadata: ownedCopy(Buffer.from(metadata, 'base64')),
  }));
  return { id, profile: { ...profile, protocols }, assignment: ownedCopy(Buffer.from(assignment, 'base64')) };
}

/** Copies the bytes, which would otherwise keep the whole request in memory. Throws KafkaError above a limit. */
export function profileOf(request: JoinRequest): Profile {
  const { instanceId, clientId, host, sessionTimeoutMs, rebalanceTimeoutMs, protocolType } = request;
  const { nameCharsMax, protocolsMax, memberBytesMax, labelCharsMax } = GROUP_LIMITS;
  const names = [instanceId ?? '', protocolType, ...request.protocols.map(({ name }) => name)];
  if (request.protocols.length > protocolsMax || names.some((name) => name.length > nameCharsMax))
    throw new KafkaError(
      ErrorCode.INVALID_REQUEST,
      `A member may offer ${protocolsMax} protocols, and a name may have ${nameCharsMax} characters.`,
    );
  if (metadataBytesOf(request) > memberBytesMax)
    throw new KafkaError(
      ErrorCode.MESSAGE_TOO_LARGE,
      `A member's metadata may have ${memberBytesMax} bytes.`,
    );
  const protocols = request.protocols.map(({ name, metadata }) => ({
    name,
    metadata: ownedCopy(metadata),
  }));
  return {
    instanceId,
    clientId: clientId.slice(0, labelCharsMax),
    host,
    sessionTimeoutMs,
    rebalanceTimeoutMs,
    protocols,
  };
}

export function metadataBytesOf({ protocols }: Profile): number {
  return protocols.reduce((sum, { metadata }) => sum + metadata.length, 0);
}

export function metadataOf({ profile }: Member, protocol: string): Uint8Array | undefined {
  return profile.protocols.find(({ name }) => name === protocol)?.metadata;
}

export function hasSameProtocols({ protocols: a }: Profile, { protocols: b }: Profile): boolean {
  const isSame = ({ name, metadata }: Protocol, i: number): boolean =>
    name === b[i]?.name && Buffer.compare(metadata, b[i].metadata) === 0;
  return a.length === b.length && a.every(isSame);
}

/** Ends the member's requests that wait. */
export function refuseWaiting(member: Member, error: Error): void {
  member.joining?.reject(error);
  member.syncing?.reject(error);
  member.joining = member.syncing = undefined;
}

export function describeMember(member: Member, protocolType: string, protocol: string): MemberDescription {
  const { instanceId, clientId, host, protocols } = member.profile;
  const metadata = metadataOf(member, protocol) ?? protocols[0]?.metadata ?? NO_BYTES;
  const decoded = <T>(decode: (bytes: Uint8Array) => T, bytes: Uint8Array): T | undefined => {
    try {
      return protocolType === CONSUMER && bytes.length > 0 ? decode(bytes) : undefined;
    } catch (caught) {
      // The bytes are the clients' own business, so a group works whatever they hold.
      if (caught instanceof MalformedRequest) return undefined;
      throw caught;
    }
  };
  return {
    memberId: member.id,
    instanceId,
    clientId,
    host,
    topics: decoded(decodeSubscription, metadata)?.topics ?? [],
    assignment: decoded(decodeAssignment, member.assignment)?.assignedPartitions ?? [],
    classic: { metadata, assignment: member.assignment },
  };
}
