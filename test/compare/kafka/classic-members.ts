import { setTimeout as sleep } from 'node:timers/promises';
import { encodeSubscription } from '../../../src/connectors/kafka/wire/consumer-protocol.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { assign, assignedPartitions, showDescribed, showJoined } from './classic-protocol.ts';
import { ClassicMember, type Profile } from './classic-member.ts';
import { codeName, until, type Answer } from './client.ts';
import type { Context } from './context.ts';
import { MEMBER_TIMEOUT_MS, type Holding, type Identity, type Members } from './members.ts';
import { isStatic, type Claim, type StepOf } from './steps.ts';

const ROUNDS_MAX = 4;
const ANSWER_MS = 20;

/** A JoinGroup or a SyncGroup, whose answer may wait for other members. */
interface Waiting {
  readonly member: ClassicMember;
  /** The state of the group in which the request has to wait. */
  readonly waitsIn: string | undefined;
  readonly answered: Promise<unknown>;
  /** Present once the answer has come. */
  apply?: () => void;
}

/**
 * A broker may choose any member to succeed a leader, and that decides what a lone SyncGroup or an unchanged JoinGroup does. After
 * such a choice, the view names no leader, all members sync together, and a member that joins again changes its user data.
 */
export class ClassicMembers implements Members {
  readonly #context: Context;
  readonly #group: string;
  readonly #members = new Map<string, ClassicMember>();
  #waiting: Waiting[] = [];
  /** The member that must be the leader, if the broker has no choice. */
  #leader: string | undefined;
  #hasChanged = false;
  #ids = 0;

  constructor(context: Context, group: string) {
    this.#context = context;
    this.#group = group;
  }

  /** Whether a member has asked to join or leave since the generation began. */
  get hasChanged(): boolean {
    return this.#hasChanged;
  }

  get #joined(): ClassicMember[] {
    return [...this.#members.values()].filter(({ id }) => id !== '');
  }

  async join({
    member: name,
    topics,
    protocols = ['range'],
    version = 9,
    pauses,
    isRestart,
  }: StepOf<'join'>) {
    if (isRestart && isStatic(name))
      this.#members.set(name, new ClassicMember(this.#context, name, this.#find(name)));
    const member = this.#find(name);
    const profile = { topics, protocols, version };
    if (member.isWaiting) return;
    const isNew = member.id === '';
    await this.#join(member, profile);
    if (isNew && member.state === 'promised' && !pauses) await this.#join(member, profile);
  }

  async sync({ member: name }: StepOf<'sync'>): Promise<void> {
    await this.#sync(this.#leader === undefined ? this.#joined : [this.#find(name)]);
  }

  async heartbeat({ member: name, claim }: Omit<StepOf<'heartbeat'>, 'do' | 'group'>): Promise<void> {
    await this.#heartbeat(this.#find(name), claim);
  }

  async leave({ member: name, how }: StepOf<'leave'>): Promise<void> {
    const { client, memberId, groupInstanceId } = this.identityOf(name);
    const isRemoved = how === 'removed' && isStatic(name);
    const { errorCode, members } = await this.#context.coordinate([client, this.#group], 'LeaveGroup', 5, {
      groupId: this.#context.full(this.#group),
      members: [{ memberId: isRemoved ? '' : memberId, groupInstanceId }],
    });
    this.#note(
      name,
      `leave: ${[errorCode, ...members.map((one) => one.errorCode)].map(codeName).join(', ')}`,
    );
    if (this.#leader === name) this.#leader = undefined;
    this.#hasChanged = true;
    await this.#quiesce();
    if (!isRemoved) this.#find(name).forget();
  }

  async settle(): Promise<Holding[]> {
    for (let round = 0; round < ROUNDS_MAX; round++) {
      let isStable = true;
      for (const member of this.#joined) {
        if (member.isWaiting) continue;
        const errorCode = member.state === 'promised' ? undefined : await this.#heartbeat(member);
        if (errorCode === 0 || member.id === '') continue;
        isStable = false;
        await this.#join(member, member.profile);
        // The others have no protocol in common with it.
        if (member.hasUnusedId) await this.leave({ do: 'leave', group: this.#group, member: member.name });
      }
      await this.#sync(this.#joined.filter(({ state }) => state === 'joined'));
      if (isStable) break;
    }
    return this.#joined.flatMap(({ name, partitions }) =>
      partitions.map((at) => ({ at, member: name, recipient: name })),
    );
  }

  async describe(): Promise<void> {
    this.#context.note(this.#group, ...showDescribed(this.#context, await this.#describe()));
  }

  identityOf(name: string, claim?: Claim): Identity {
    return this.#find(name).identity(claim);
  }

  /** Applies the answers that have come, in the order of the requests. */
  collect(): void {
    const answered = this.#waiting.filter(({ apply }) => apply !== undefined);
    this.#waiting = this.#waiting.filter(({ apply }) => apply === undefined);
    for (const { member, apply } of answered) {
      member.isWaiting = false;
      apply!();
    }
    const news = answered.flatMap(({ member }) => member.takeNews() ?? []);
    const renewed = news.filter(({ isNewGeneration }) => isNewGeneration);
    if (renewed.length > 0) {
      this.#hasChanged = false;
      const names = renewed.map(({ name }) => name);
      this.#leader = names.length === 1 ? names[0] : names.find((name) => name === this.#leader);
      const leaders = new Set(renewed.map(({ answer }) => `${answer.leader} ${answer.generationId}`));
      const lists = renewed.filter(
        ({ answer }) => answer.members.length > 0 || answer.leader === answer.memberId,
      );
      this.#context.note(
        this.#group,
        `generation of ${names.length} members with ${leaders.size} leader`,
        ...lists.map(({ answer }) => `the leader learns of ${showJoined(this.#context, answer.members)}`),
      );
    }
    if (this.#leader === undefined) return;
    for (const { name, answer } of news) {
      const { leader, members, skipAssignment } = answer;
      // Older versions of JoinGroup lack these, so they show only when the leader is known.
      const instances = members.map(({ groupInstanceId }) => groupInstanceId ?? 'none').sort();
      this.#note(
        name,
        `led by ${this.#context.alias(leader)}, instances [${instances.join(' ')}], skips assignment: ${skipAssignment}`,
      );
    }
  }

  async close(): Promise<void> {
    const context = this.#context;
    if (this.#members.size === 0) return;
    const known = [
      ...(await this.#describe()).members.map(({ memberId }) => memberId),
      ...this.#joined.map(({ id }) => id),
    ];
    const members = [...new Set(known)].map((memberId) => ({ memberId, groupInstanceId: null }));
    await context.coordinate([context.admin, this.#group], 'LeaveGroup', 5, {
      groupId: context.full(this.#group),
      members,
    });
  }

  #find(name: string): ClassicMember {
    if (!this.#members.has(name)) this.#members.set(name, new ClassicMember(this.#context, name));
    return this.#members.get(name)!;
  }

  #note(name: string, line: string): void {
    this.#context.note(`${name} of ${this.#group}`, line);
  }

  async #describe(): Promise<Answer<'DescribeGroups'>['groups'][number]> {
    const context = this.#context;
    const request = { groups: [context.full(this.#group)] };
    return (await context.coordinate([context.admin, this.#group], 'DescribeGroups', 6, request)).groups[0]!;
  }

  async #heartbeat(member: ClassicMember, claim?: Claim): Promise<number> {
    const { client, generationIdOrMemberEpoch: generationId, ...ids } = member.identity(claim);
    const request = { groupId: this.#context.full(this.#group), generationId, ...ids };
    const { errorCode } = await this.#context.coordinate([client, this.#group], 'Heartbeat', 4, request);
    this.#note(member.name, `heartbeat: ${codeName(errorCode)}`);
    if (claim === undefined && member.state !== 'promised') member.learn(errorCode);
    return errorCode;
  }

  async #join(member: ClassicMember, profile: Profile): Promise<void> {
    const context = this.#context;
    const { client, memberId, groupInstanceId } = member.identity();
    if (this.#leader === undefined) member.revision++;
    this.#hasChanged = true;
    const topics = profile.topics.map((topic) => context.full(topic));
    const metadata = encodeSubscription({ topics, userData: Buffer.from([member.revision]) });
    const address = await context.coordinatorOf(this.#group);
    // The broker must have accepted the connection, or it could read later requests of other connections first.
    if (memberId === '') await client.call(address, 'Heartbeat', 4, { groupId: context.full('none') });
    const call = client.call(address, 'JoinGroup', profile.version, {
      groupId: context.full(this.#group),
      memberId,
      groupInstanceId,
      sessionTimeoutMs: MEMBER_TIMEOUT_MS,
      rebalanceTimeoutMs: MEMBER_TIMEOUT_MS,
      protocolType: 'consumer',
      protocols: profile.protocols.map((name) => ({ name, metadata })),
    });
    this.#wait(member, 'PreparingRebalance', call, (answer) => {
      const isGiven = answer.errorCode === 0 || answer.errorCode === ErrorCode.MEMBER_ID_REQUIRED;
      if (isGiven && !context.aliases.has(answer.memberId))
        context.aliases.set(answer.memberId, `${member.name}#${++this.#ids}`);
      this.#note(member.name, member.applyJoin(answer, profile));
    });
    await this.#quiesce();
  }

  /** The leader comes last, so the others wait for it. */
  async #sync(members: readonly ClassicMember[]): Promise<void> {
    const context = this.#context;
    const ready = members.filter(({ isWaiting }) => !isWaiting);
    for (const member of ready.toSorted((a, b) => a.led.length - b.led.length)) {
      const { client, generationIdOrMemberEpoch: generationId, ...ids } = member.identity();
      const call = context.coordinate([client, this.#group], 'SyncGroup', 5, {
        groupId: context.full(this.#group),
        generationId,
        ...ids,
        protocolType: 'consumer',
        protocolName: member.protocol,
        assignments: assign(context, member.led),
      });
      this.#wait(member, member.led.length > 0 ? undefined : 'CompletingRebalance', call, (answer) => {
        member.applySync(answer.errorCode, assignedPartitions(context, answer.assignment));
        this.#note(member.name, `sync: ${codeName(answer.errorCode)}, has [${member.partitions.join(' ')}]`);
      });
    }
    await this.#quiesce();
  }

  #wait<T>(
    member: ClassicMember,
    waitsIn: string | undefined,
    call: Promise<T>,
    apply: (answer: T) => void,
  ): void {
    member.isWaiting = true;
    const answered: Promise<unknown> = call.then(
      (answer) => (waiting.apply = () => apply(answer)),
      () => (waiting.apply = () => this.#note(member.name, 'the connection closed')),
    );
    const waiting: Waiting = { member, waitsIn, answered };
    this.#waiting.push(waiting);
  }

  /** Waits for the answers that the group's state says are due. */
  async #quiesce(): Promise<void> {
    await until(async () => {
      const open = this.#waiting.filter(({ apply }) => apply === undefined);
      if (open.length === 0) return true;
      // The first request may overtake one that was sent just before it on another connection.
      await this.#describe();
      if (open.every(({ apply }) => apply !== undefined)) return true;
      if (this.#context.isSlow) await sleep(ANSWER_MS);
      const { groupState } = await this.#describe();
      const due = open.filter(({ waitsIn }) => waitsIn !== groupState);
      if (due.length > 0)
        await Promise.race([Promise.all(due.map(({ answered }) => answered)), sleep(ANSWER_MS)]);
      return due.length === 0;
    });
    this.collect();
  }
}
