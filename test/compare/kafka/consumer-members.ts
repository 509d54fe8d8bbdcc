import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import type { Fields } from '../../clients/kafka/probes/requests.ts';
import { codeName, type Client } from './client.ts';
import { groupBy, topicOf, type Context } from './context.ts';
import { MEMBER_TIMEOUT_MS, type Holding, type Identity, type Members } from './members.ts';
import { isStatic, type Claim, type StepOf } from './steps.ts';

const JOINING = 0;
const LEAVING = -1;
const AWAY = -2;
const ROUNDS_MAX = 8;

interface Member {
  readonly name: string;
  readonly client: Client;
  id: string;
  replacedId: string;
  /** With `away`, it has left for a restart. With `removed`, it does not know yet that it is out. */
  state: 'out' | 'in' | 'away' | 'removed';
  epoch: number;
  firstEpoch: number;
  /** Its epoch before its assignment last changed. */
  previousEpoch: number;
  topics: readonly string[];
  /** What it was last told to read, and what it last said that it reads, as `topicId/partition`. */
  assigned: readonly string[];
  reported: readonly string[];
}

/**
 * The members with `group.protocol=consumer`. While a group has had only one, the view shows its assignment. With more, the broker
 * chooses, so the view shows what is promised: no partition has two owners, and a stable group shares all of them evenly.
 */
export class ConsumerMembers implements Members {
  readonly #context: Context;
  readonly #group: string;
  readonly #assignor: string;
  readonly #members = new Map<string, Member>();
  #hasChoice = false;
  #ids = 0;

  constructor(context: Context, group: string) {
    this.#context = context;
    this.#group = group;
    this.#assignor = group.endsWith('1') ? 'uniform' : 'range';
  }

  /** Whether the broker's choices decide the group's state. */
  get hasChoice(): boolean {
    return this.#hasChoice;
  }

  async join({ member: name, topics, isRestart }: StepOf<'join'>): Promise<void> {
    const member = this.#find(name);
    if (member.state === 'in' && !(isRestart && isStatic(name))) {
      if ((await this.#beat(member, { subscribedTopicNames: this.#fullNames(topics) })) === 0)
        member.topics = topics;
    } else await this.#join(member, `${name}-${++this.#ids}`, topics);
  }

  async heartbeat({ member: name, claim }: StepOf<'heartbeat'>): Promise<void> {
    const member = this.#find(name);
    // A member that has left sends no heartbeats, and with the epoch 0, it would join.
    if (member.state === 'out' || member.state === 'away') return;
    const { memberId, generationIdOrMemberEpoch } = this.identityOf(name, claim);
    const fields = { ahead: { memberEpoch: generationIdOrMemberEpoch }, replaced: { memberId } };
    const errorCode = await this.#beat(
      member,
      claim === 'ahead' || claim === 'replaced' ? fields[claim] : {},
    );
    if (errorCode === ErrorCode.FENCED_MEMBER_EPOCH) await this.#join(member, member.id, member.topics);
  }

  async leave({ member: name, how }: StepOf<'leave'>): Promise<void> {
    const context = this.#context;
    const member = this.#find(name);
    if (member.state === 'out') return;
    if (isStatic(name) && (how === 'removed' || member.state === 'away')) {
      const { errorCode, members } = await context.coordinate([context.admin, this.#group], 'LeaveGroup', 5, {
        groupId: context.full(this.#group),
        members: [{ groupInstanceId: name }],
      });
      this.#note(
        member,
        `remove: ${[errorCode, ...members.map((one) => one.errorCode)].map(codeName).join(', ')}`,
      );
      member.state = member.state === 'away' ? 'out' : 'removed';
    } else {
      const memberEpoch = isStatic(name) && how === 'for-restart' ? AWAY : LEAVING;
      const { errorCode } = await this.#call(member, { memberEpoch });
      this.#note(member, `leave with ${memberEpoch}: ${codeName(errorCode)}`);
      member.state = errorCode === 0 && memberEpoch === AWAY ? 'away' : 'out';
    }
    member.assigned = member.reported = [];
    this.#hasChoice &&= this.#in('in', 'away').length > 0;
  }

  async settle(): Promise<Holding[]> {
    const members = this.#in('in');
    const state = (): string => JSON.stringify(members.map((one) => [one.epoch, one.assigned, one.reported]));
    for (let round = 0, before = ''; round < ROUNDS_MAX && before !== (before = state()); round++)
      for (const member of members) await this.#beat(member, {}, true);
    // Nobody can tell which partitions wait for a member that is away.
    if (members.length === 0 || this.#in('away').length > 0) return [];
    const holdings = members.flatMap(({ name, assigned, topics }) =>
      this.#named(assigned).map((at) => {
        const recipient = topics.includes(topicOf(at)) ? 'a subscriber' : 'another member';
        return { at, member: name, recipient: this.#hasChoice ? recipient : name };
      }),
    );
    const owners = holdings.map(({ at, recipient }) => `${at} is with ${recipient}`).sort();
    this.#context.note(this.#group, `settled ${members.length} members`, ...owners, ...this.#shares(members));
    await this.describe(true);
    return holdings;
  }

  async describe(isSettled = false): Promise<void> {
    const context = this.#context;
    const request = { groupIds: [context.full(this.#group)] };
    const { groups } = await context.coordinate(
      [context.admin, this.#group],
      'ConsumerGroupDescribe',
      1,
      request,
    );
    const { errorCode, groupState, members } = groups[0]!;
    const lines = members.map(({ memberId, instanceId, memberEpoch, subscribedTopicNames }) => {
      const topics = subscribedTopicNames.map((topic) => context.short(topic)).sort();
      const known = [...this.#members.values()].find(({ id }) => id === memberId);
      const epoch = memberEpoch === known?.epoch ? 'its epoch' : `epoch ${memberEpoch}`;
      return `${memberId} as ${instanceId}, in ${epoch}, of [${topics.join(' ')}]`;
    });
    const state = this.#hasChoice && !isSettled ? 'any state' : groupState;
    context.note(this.#group, `describe consumer: ${codeName(errorCode)}, ${state}`, ...lines.sort());
  }

  identityOf(name: string, claim?: Claim): Identity {
    const { client, id, replacedId, epoch, firstEpoch, previousEpoch } = this.#find(name);
    // A static member may use earlier epochs for the partitions that it has inherited, which can be the broker's choice.
    const staleStatic = this.#hasChoice ? epoch + 100 : 0;
    const epochs = {
      stale: isStatic(name) ? staleStatic : firstEpoch - 1,
      previous: previousEpoch,
      ahead: epoch + 100,
      replaced: epoch,
    };
    return {
      client,
      memberId: claim === 'replaced' ? replacedId : id,
      groupInstanceId: isStatic(name) ? name : null,
      generationIdOrMemberEpoch:
        claim === undefined ? epoch : epochs[claim === 'previous' && this.#hasChoice ? 'stale' : claim],
    };
  }

  async close(): Promise<void> {
    for (const { name } of this.#in('in', 'away'))
      await this.leave({ do: 'leave', group: this.#group, member: name });
  }

  #find(name: string): Member {
    const member = this.#members.get(name) ?? {
      name,
      client: this.#context.newClient(name),
      id: name,
      replacedId: name,
      state: 'out',
      epoch: 1,
      firstEpoch: 1,
      previousEpoch: 1,
      topics: [],
      assigned: [],
      reported: [],
    };
    this.#members.set(name, member);
    return member;
  }

  #in(...states: Member['state'][]): Member[] {
    return [...this.#members.values()].filter(({ state }) => states.includes(state));
  }

  #note({ name }: Member, line: string): void {
    this.#context.note(`${name} of ${this.#group}`, line);
  }

  #fullNames(topics: readonly string[]): string[] {
    return topics.map((topic) => this.#context.full(topic));
  }

  #named(keys: readonly string[]): string[] {
    const names = new Map([...this.#context.topics].map(([name, { id }]) => [id, name]));
    return keys.map((key) => key.replace(/.*\//, (id) => names.get(id.slice(0, -1)) ?? '?')).sort();
  }

  /** `range` shares each topic evenly. `uniform` shares all partitions evenly if the members have the same topics. */
  #shares(members: readonly Member[]): string[] {
    const counts = (some: readonly Member[], topic = ''): string =>
      some
        .map(({ assigned }) => this.#named(assigned).filter((at) => at.startsWith(topic)).length)
        .sort()
        .join(' ');
    if (this.#assignor === 'uniform')
      return new Set(members.map(({ topics }) => topics.toSorted().join())).size === 1
        ? [`shares ${counts(members)}`]
        : [];
    return [...this.#context.topics.keys()].sort().map(
      (topic) =>
        `shares of ${topic}: ${counts(
          members.filter(({ topics }) => topics.includes(topic)),
          topic,
        )}`,
    );
  }

  #call({ name, client, id, epoch }: Member, fields: Fields<'ConsumerGroupHeartbeat'>) {
    return this.#context.coordinate([client, this.#group], 'ConsumerGroupHeartbeat', 1, {
      groupId: this.#context.full(this.#group),
      memberId: id,
      memberEpoch: epoch,
      instanceId: isStatic(name) ? name : null,
      ...fields,
    });
  }

  async #join(member: Member, id: string, topics: readonly string[]): Promise<void> {
    const joining: Member = {
      ...member,
      id,
      topics,
      state: 'in',
      epoch: JOINING,
      assigned: [],
      reported: [],
    };
    const hadChoice = this.#hasChoice;
    this.#hasChoice ||= this.#in('in', 'away').some((other) => other !== member);
    const errorCode = await this.#beat(joining, {
      rebalanceTimeoutMs: MEMBER_TIMEOUT_MS,
      subscribedTopicNames: this.#fullNames(topics),
      serverAssignor: this.#assignor,
      topicPartitions: [],
    });
    if (errorCode !== 0) this.#hasChoice = hadChoice;
    else if (id === member.id) Object.assign(member, joining, { previousEpoch: joining.epoch });
    else
      Object.assign(member, joining, {
        replacedId: member.id,
        firstEpoch: joining.epoch,
        previousEpoch: joining.epoch,
      });
  }

  /** One heartbeat, which confirms the last assignment. How many a group needs is the broker's choice, so `isQuiet` notes only errors. */
  async #beat(member: Member, fields: Fields<'ConsumerGroupHeartbeat'>, isQuiet = false): Promise<number> {
    const { epoch, assigned, reported } = member;
    const topicPartitions = groupBy(assigned, (key) => key.split('/')[0]!).map(([topicId, keys]) => ({
      topicId,
      partitions: keys.map((key) => Number(key.split('/')[1])),
    }));
    const answer = await this.#call(member, { ...(assigned !== reported && { topicPartitions }), ...fields });
    const { errorCode, assignment } = answer;
    const verb = epoch === JOINING ? 'join' : 'heartbeat';
    if (errorCode !== 0) {
      this.#note(member, `${verb}: ${codeName(errorCode)}`);
      if (member.state === 'removed') member.state = 'out';
      return errorCode;
    }
    member.epoch = answer.memberEpoch;
    member.reported = assigned;
    const given = assignment?.topicPartitions.flatMap(({ topicId, partitions }) =>
      partitions.map((one) => `${topicId}/${one}`),
    );
    if (given !== undefined && given.sort().join() !== assigned.join()) {
      member.assigned = given;
      member.previousEpoch = epoch;
    }
    if (!isQuiet)
      this.#note(
        member,
        `${verb}: ok${this.#hasChoice ? '' : `, has [${this.#named(member.assigned).join(' ')}]`}`,
      );
    if (member.epoch < epoch) this.#note(member, 'its epoch has fallen');
    const others = this.#in('in').filter(({ name }) => name !== member.name);
    const taken = others.flatMap((other) => [...other.assigned, ...other.reported]);
    for (const at of this.#named(member.assigned.filter((key) => taken.includes(key))))
      this.#note(member, `gets ${at}, which another member still has`);
    return errorCode;
  }
}
