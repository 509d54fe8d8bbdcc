import type { Requests } from '../../../../src/connectors/kafka/wire/codec.ts';
import type { Sparse } from '../../../../src/connectors/kafka/wire/schema.ts';
import { codeName, until } from '../client.ts';
import { topicOf } from '../context.ts';
import type { StepOf } from '../steps.ts';
import { ShareConsumer, type GroupParts } from './consumer.ts';
import { SESSION_TIMEOUT } from './settings.ts';

const LEAVING_EPOCH = -1;
const SHORT_TIMEOUT_MS = 300;

export type HeartbeatFields = Sparse<Requests['ShareGroupHeartbeat']>;

export interface Member {
  readonly consumer: ShareConsumer;
  topics: readonly string[];
  epoch: number;
  assignment: readonly { topicId: string; partitions: readonly number[] }[];
}

/** The members of one share group. A broker chooses their epochs and assignments, so only its promises are compared. */
export class ShareMembers {
  readonly all = new Map<string, Member>();
  readonly #group: GroupParts;

  constructor(group: GroupParts) {
    this.#group = group;
  }

  /** The existing partitions of a member's topics. */
  partitionsOf({ topics }: Member): string[] {
    return this.#group.context.partitions.filter((at) => topics.includes(topicOf(at)));
  }

  async join(name: string, topics: readonly string[]): Promise<void> {
    const { context } = this.#group;
    const member = this.all.get(name) ?? {
      consumer: new ShareConsumer(this.#group, name),
      topics,
      epoch: 0,
      assignment: [],
    };
    const answer = await this.heartbeat(member, {
      subscribedTopicNames: topics.map((topic) => context.full(topic)),
    });
    context.note(name, `join: ${codeName(answer.errorCode)}, every ${answer.heartbeatIntervalMs} ms`);
    if (answer.errorCode !== 0) return;
    member.topics = topics;
    this.all.set(name, member);
    await this.settle();
  }

  async leave(member: Member, how?: StepOf<'shareLeave'>['how']): Promise<void> {
    const { context, settings } = this.#group;
    const { consumer } = member;
    if (how !== 'hangs') await consumer.close(how && 'disconnects');
    if (how !== undefined) {
      await settings.shortened(SESSION_TIMEOUT, SHORT_TIMEOUT_MS, () => this.heartbeat(member));
      await until(async () => (await this.#describe()).members.length < this.all.size);
    }
    const { errorCode, memberEpoch } = await this.heartbeat(
      member,
      how ? {} : { memberEpoch: LEAVING_EPOCH },
    );
    context.note(consumer.name, `last heartbeat: ${codeName(errorCode)}, epoch ${memberEpoch}`);
    member.epoch = 0;
    member.assignment = [];
    if (how === 'hangs') return this.join(consumer.name, member.topics);
    this.all.delete(consumer.name);
    await this.settle();
  }

  async heartbeat(member: Member, fields: HeartbeatFields = {}) {
    const { context, name } = this.#group;
    const request = { ...member.consumer.identity, memberEpoch: member.epoch, ...fields };
    const answer = await context.coordinate([context.admin, name], 'ShareGroupHeartbeat', 1, request);
    if (answer.errorCode === 0 && request.memberId === member.consumer.identity.memberId) {
      member.epoch = answer.memberEpoch;
      member.assignment = answer.assignment?.topicPartitions ?? member.assignment;
    }
    return answer;
  }

  /** Sends heartbeats until every subscribed partition has a member, and every member has some of its own topics and no others. */
  async settle(): Promise<void> {
    const { context, name } = this.#group;
    const members = [...this.all.values()];
    for (const topic of members.flatMap(({ topics }) => topics)) this.#group.books.starts.subscribed(topic);
    const isSettled = await until(async () => {
      for (const member of members) await this.heartbeat(member);
      const assigned = members.map(({ assignment }) => this.#namesOf(assignment));
      return members.every((member, i) => {
        const wanted = this.partitionsOf(member);
        const own = assigned[i]!;
        const isCovered = wanted.every((at) => assigned.flat().includes(at));
        return (
          isCovered && own.every((at) => wanted.includes(at)) && own.length >= Math.min(wanted.length, 1)
        );
      });
    });
    if (!isSettled) context.note(name, 'does not settle');
  }

  async describe(): Promise<void> {
    const { context, name } = this.#group;
    const { errorCode, groupState, assignorName, members } = await this.#describe();
    const lines = members.map(({ memberId, memberEpoch, clientId, subscribedTopicNames, assignment }) => {
      const member = [...this.all.values()].find(({ consumer }) => consumer.identity.memberId === memberId);
      const isAsTold =
        member?.epoch === memberEpoch &&
        this.#namesOf(member.assignment).join() === this.#namesOf(assignment.topicPartitions).join();
      return `${member?.consumer.name} of ${clientId}, [${subscribedTopicNames.toSorted().join(' ')}], ${isAsTold ? 'as' : 'not as'} it was told`;
    });
    context.note(name, `describe: ${codeName(errorCode)}, ${groupState}, '${assignorName}'`, ...lines.sort());
    const { groups } = await context.coordinate([context.admin, name], 'ListGroups', 5, {
      typesFilter: ['share'],
    });
    for (const one of groups.filter(({ groupId }) => groupId === context.full(name)))
      context.note(name, `listed: ${one.groupType}, '${one.protocolType}', ${one.groupState}`);
  }

  #namesOf(assignment: Member['assignment']): string[] {
    return assignment
      .flatMap(({ topicId, partitions }) =>
        partitions.map((index) => `${this.#group.context.topicWith(topicId)}${index}`),
      )
      .sort();
  }

  async #describe() {
    const { context, name } = this.#group;
    const request = { groupIds: [context.full(name)] };
    return (await context.coordinate([context.admin, name], 'ShareGroupDescribe', 1, request)).groups[0]!;
  }
}
