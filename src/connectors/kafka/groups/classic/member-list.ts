import type { Clock, Timer } from '../../../../base/clock.ts';
import { peerTimeout } from '../../../../base/peer-timeout.ts';
import { fencedInstance, notCoordinator, unknownMember, type Membership } from '../group.ts';
import { GROUP_LIMITS } from '../limits.ts';
import { metadataBytesOf, metadataOf, refuseWaiting, type JoinRequest, type Member } from './member.ts';

/** The members of a classic group, with their sessions. */
export class MemberList {
  readonly #members = new Map<string, Member>();
  /** The ids that MEMBER_ID_REQUIRED has given out, and with which nobody has joined yet. */
  readonly #promised = new Map<string, Timer>();
  readonly #clock: Clock;
  readonly #onExpiry: (member: Member | undefined) => void;

  /** `clock` is real time. `onExpiry` gets a member whose session has ended, or undefined when a promised id has lapsed. */
  constructor(clock: Clock, onExpiry: (member: Member | undefined) => void) {
    this.#clock = clock;
    this.#onExpiry = onExpiry;
  }

  /** In the order in which they joined. */
  get all(): Member[] {
    return [...this.#members.values()];
  }

  get size(): number {
    return this.#members.size;
  }

  get hasPromises(): boolean {
    return this.#promised.size > 0;
  }

  get rebalanceTimeoutMs(): number {
    return Math.max(0, ...this.all.map(({ profile }) => profile.rebalanceTimeoutMs));
  }

  withInstanceId(instanceId: string | null): Member | undefined {
    return instanceId === null
      ? undefined
      : this.all.find(({ profile }) => profile.instanceId === instanceId);
  }

  /** Throws UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID. */
  require(claim: Omit<Membership, 'generation'>): Member {
    const member = this.#members.get(claim.memberId);
    if (member !== undefined && (claim.instanceId ?? member.profile.instanceId) === member.profile.instanceId)
      return member;
    throw this.withInstanceId(claim.instanceId) === undefined ? unknownMember(claim) : fencedInstance(claim);
  }

  hasRoomFor(request: JoinRequest): boolean {
    const known = this.#members.get(request.memberId) ?? this.withInstanceId(request.instanceId);
    const isCounted = known !== undefined || this.#promised.has(request.memberId);
    const bytes = this.all.reduce((sum, one) => sum + (one === known ? 0 : metadataBytesOf(one.profile)), 0);
    return (
      (isCounted || this.size + this.#promised.size < GROUP_LIMITS.membersMax) &&
      bytes + metadataBytesOf(request) <= GROUP_LIMITS.groupBytesMax
    );
  }

  isSupportedByAll(protocol: string): boolean {
    return this.all.every((member) => metadataOf(member, protocol) !== undefined);
  }

  /** Each member votes for its first protocol that all support. A tie goes to the oldest member's choice. */
  electProtocol(): string {
    const { all } = this;
    const names = ({ profile }: Member): string[] => profile.protocols.map(({ name }) => name);
    const candidates = all
      .slice(0, 1)
      .flatMap(names)
      .filter((name) => this.isSupportedByAll(name));
    const votes = all.map((member) => names(member).find((name) => candidates.includes(name)));
    const count = (name: string): number => votes.filter((vote) => vote === name).length;
    return candidates.sort((a, b) => count(b) - count(a))[0] ?? '';
  }

  promise(memberId: string, timeoutMs: number): void {
    const lapse = (): void => {
      this.#promised.delete(memberId);
      this.#onExpiry(undefined);
    };
    this.#promised.set(memberId, peerTimeout(this.#clock, timeoutMs, lapse));
  }

  /** False if the id was not promised. */
  takePromise(memberId: string): boolean {
    this.#promised.get(memberId)?.cancel();
    return this.#promised.delete(memberId);
  }

  dropPromises(): void {
    for (const id of this.#promised.keys()) this.takePromise(id);
  }

  add(member: Member): void {
    this.#members.set(member.id, member);
    this.renewSession(member);
  }

  /** `error` ends its requests that wait. */
  remove(member: Member, error: Error): void {
    member.session?.cancel();
    refuseWaiting(member, error);
    this.#members.delete(member.id);
  }

  renewSession(member: Member): void {
    member.session?.cancel();
    member.session = peerTimeout(this.#clock, member.profile.sessionTimeoutMs, () => {
      if (member.joining === undefined && member.syncing === undefined) this.#onExpiry(member);
      else this.renewSession(member);
    });
  }

  close(): void {
    for (const member of this.all) this.remove(member, notCoordinator());
    this.dropPromises();
  }
}
