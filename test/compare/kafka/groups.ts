import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { ClassicMembers } from './classic-members.ts';
import { codeName } from './client.ts';
import { ConsumerMembers } from './consumer-members.ts';
import type { Context } from './context.ts';
import type { Holding, Identity, Members } from './members.ts';
import type { Producers } from './producers.ts';
import { fetchFrom } from './readers.ts';
import { readFetched } from './records.ts';
import { isClassic, type StepOf } from './steps.ts';
import { EARLIEST, listOffset } from './topics.ts';

/** So that a group takes several steps to read a partition, and may stop inside a batch. */
const CONSUME_RECORDS = 5;

interface Results {
  readonly name: string;
  readonly partitions: readonly { readonly partitionIndex: number; readonly errorCode: number }[];
}

/** One group's members of both protocols, and its offsets. */
export class Group {
  readonly classic: ClassicMembers;
  readonly #consumer: ConsumerMembers;
  readonly #context: Context;
  readonly #producers: Producers;
  readonly #name: string;
  readonly #id: string;

  constructor(context: Context, producers: Producers, name: string) {
    this.#context = context;
    this.#producers = producers;
    this.#name = name;
    this.#id = context.full(name);
    this.classic = new ClassicMembers(context, name);
    this.#consumer = new ConsumerMembers(context, name);
  }

  membersLike(member: string): Members {
    return isClassic(member) ? this.classic : this.#consumer;
  }

  async settle(): Promise<Holding[]> {
    const holdings = [...(await this.classic.settle()), ...(await this.#consumer.settle())];
    return holdings.sort((a, b) => a.at.localeCompare(b.at));
  }

  async consume({ isCommitted, producer }: StepOf<'consume'>): Promise<void> {
    const context = this.#context;
    for (const { at, member, recipient } of await this.settle()) {
      const [stored] = await this.fetchOffsets({ member, at: [at], isStable: true });
      if (stored?.errorCode !== 0) continue;
      const read = async (offset: number) => {
        const { client } = this.#identityOf({ member });
        const [fetched] = await fetchFrom(context, client, new Map([[at, offset]]), { isCommitted });
        const lines = readFetched(context, fetched!, offset).lines.slice(0, CONSUME_RECORDS);
        context.note(
          `${this.#name} reads ${at}`,
          `${recipient} fetches: ${codeName(fetched!.errorCode)}`,
          ...lines,
        );
        return { count: lines.length, next: offset + lines.length, errorCode: fetched!.errorCode };
      };
      let result = stored.committedOffset < 0 ? undefined : await read(stored.committedOffset);
      if (result === undefined || result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE)
        result = await read((await listOffset(context, at, EARLIEST)).offset);
      if (result.count > 0) await this.commit({ member, at: [at], offset: result.next, producer });
    }
  }

  async commit(step: Omit<StepOf<'commit'>, 'do' | 'group'>): Promise<void> {
    const context = this.#context;
    const { client, ...identity } = this.#identityOf(step);
    const topics = context.byTopic(step.at, (partitionIndex) => ({
      partitionIndex,
      committedOffset: step.offset,
      committedLeaderEpoch: step.offset % 2 === 0 ? 0 : -1,
      committedMetadata: step.metadata ?? null,
    }));
    const request = { groupId: this.#id, ...identity, topics };
    if (step.producer === undefined) {
      const answer = await context.coordinate([client, this.#name], 'OffsetCommit', 9, request);
      this.#noteResults('commit offset', answer.topics);
      return;
    }
    const producer = await this.#producers.addGroup(step.producer, this.#name);
    const answer = await context.coordinate([producer.client, this.#name], 'TxnOffsetCommit', 3, {
      ...request,
      ...producer.identity,
    });
    this.#noteResults('send offset', answer.topics);
  }

  async fetchOffsets(step: Omit<StepOf<'fetchOffsets'>, 'do' | 'group'>) {
    const context = this.#context;
    const { client, memberId, generationIdOrMemberEpoch: memberEpoch } = this.#identityOf(step);
    const topics = step.at && context.byTopic(step.at, (index) => index);
    const group = {
      groupId: this.#id,
      topics: topics?.map(({ name, partitions }) => ({ name, partitionIndexes: partitions })) ?? null,
      // Only the members of the consumer protocol name themselves here.
      ...(step.member !== undefined && !isClassic(step.member) && { memberId, memberEpoch }),
    };
    const request = { groups: [group], requireStable: step.isStable };
    const answer = (await context.coordinate([client, this.#name], 'OffsetFetch', 9, request)).groups[0]!;
    const lines = answer.topics.flatMap(({ name, partitions }) =>
      partitions.map(
        (one) =>
          `offset of ${context.short(name)}${one.partitionIndex}: ${codeName(one.errorCode)}, ${one.committedOffset}, epoch ${one.committedLeaderEpoch}, '${one.metadata}'`,
      ),
    );
    context.note(`offsets of ${this.#name}`, `fetch offsets: ${codeName(answer.errorCode)}`, ...lines.sort());
    return answer.topics.flatMap(({ partitions }) => partitions);
  }

  async deleteOffsets({ at }: StepOf<'deleteOffsets'>): Promise<void> {
    const context = this.#context;
    const request = {
      groupId: this.#id,
      topics: context.byTopic(at, (partitionIndex) => ({ partitionIndex })),
    };
    const { errorCode, topics } = await context.coordinate(
      [context.admin, this.#name],
      'OffsetDelete',
      0,
      request,
    );
    context.note(`offsets of ${this.#name}`, `delete offsets: ${codeName(errorCode)}`);
    this.#noteResults(`${this.classic.hasChanged ? 'between generations, ' : ''}delete offset`, topics);
    await this.fetchOffsets({ at, isStable: true });
  }

  async delete(): Promise<void> {
    const context = this.#context;
    const { results } = await context.coordinate([context.admin, this.#name], 'DeleteGroups', 2, {
      groupsNames: [this.#id],
    });
    context.note(this.#name, `delete group: ${codeName(results[0]!.errorCode)}`);
    await this.fetchOffsets({ at: context.partitions, isStable: true });
  }

  async describe(): Promise<void> {
    const context = this.#context;
    await this.classic.describe();
    await this.#consumer.describe();
    const { groups } = await context.coordinate([context.admin, this.#name], 'ListGroups', 5, {});
    for (const { groupType, protocolType, groupState } of groups.filter(
      ({ groupId }) => groupId === this.#id,
    ))
      context.note(
        this.#name,
        `listed: ${groupType}, '${protocolType}', ${this.#consumer.hasChoice ? 'any state' : groupState}`,
      );
  }

  async close(): Promise<void> {
    await this.classic.close();
    await this.#consumer.close();
    await this.delete();
  }

  #identityOf({ member, claim }: Pick<StepOf<'commit'>, 'member' | 'claim'>): Identity {
    if (member !== undefined) return this.membersLike(member).identityOf(member, claim);
    return {
      client: this.#context.admin,
      memberId: '',
      groupInstanceId: null,
      generationIdOrMemberEpoch: -1,
    };
  }

  #noteResults(verb: string, topics: readonly Results[]): void {
    const lines = topics.flatMap(({ name, partitions }) =>
      partitions.map(
        (one) => `${verb} of ${this.#context.short(name)}${one.partitionIndex}: ${codeName(one.errorCode)}`,
      ),
    );
    this.#context.note(`offsets of ${this.#name}`, ...lines.sort());
  }
}
