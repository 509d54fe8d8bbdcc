/* The admin requests for a share group's start offsets. */
import { codeName } from '../client.ts';
import { partitionOf, topicOf } from '../context.ts';
import type { StepOf } from '../steps.ts';
import { offsetBack } from '../topics.ts';
import type { GroupParts } from './consumer.ts';

export async function describeOffsets({ context, name, books, settings }: GroupParts): Promise<void> {
  const { groups } = await context.coordinate([context.admin, name], 'DescribeShareGroupOffsets', 1, {
    groups: [{ groupId: context.full(name), topics: null }],
  });
  context.note(name, `describe offsets: ${codeName(groups[0]!.errorCode)}`);
  const listed = new Map(
    groups[0]!.topics.flatMap(({ topicName, partitions }) =>
      partitions.map((one) => [`${context.short(topicName)}${one.partitionIndex}`, one]),
    ),
  );
  for (const at of new Set([...context.partitions, ...listed.keys()])) {
    // To a client, a partition without a start offset is the same as one that is not listed.
    const { errorCode = 0, startOffset = -1, lag = -1 } = listed.get(at) ?? {};
    const state = books.starts.get(at)?.state;
    const facts = [
      `${books.unfinished(at).length} unfinished`,
      state === undefined ? 'never fetched' : state !== 'stored' && 'nothing acknowledged',
      context.books.hasUnreadable(at, settings.isCommitted) && 'undeliverable records',
      ...books.factsOf(at).filter((fact) => fact.startsWith('skipped')),
    ].filter(Boolean);
    context.note(
      `offset of ${at}`,
      [codeName(errorCode), `start ${startOffset}`, `lag ${lag}`, ...facts].join(', '),
    );
  }
}

export async function resetOffset(
  { context, name, books }: GroupParts,
  { at, back }: StepOf<'shareReset'>,
): Promise<void> {
  const startOffset = await offsetBack(context, at, back);
  const answer = await context.coordinate([context.admin, name], 'AlterShareGroupOffsets', 0, {
    groupId: context.full(name),
    topics: [
      {
        topicName: context.full(topicOf(at)),
        partitions: [{ partitionIndex: partitionOf(at), startOffset }],
      },
    ],
  });
  const codes = [answer, ...answer.responses.flatMap(({ partitions }) => partitions)].map(
    (one) => one.errorCode,
  );
  context.note(name, `reset: ${codes.map(codeName).join(', ')}`);
  if (codes.every((code) => code === 0)) books.reset(at, startOffset);
}

export async function deleteOffsets({ context, name, books }: GroupParts, topic: string): Promise<void> {
  const answer = await context.coordinate([context.admin, name], 'DeleteShareGroupOffsets', 0, {
    groupId: context.full(name),
    topics: [{ topicName: context.full(topic) }],
  });
  const codes = [answer, ...answer.responses].map((one) => one.errorCode);
  context.note(name, `delete offsets: ${codes.map(codeName).join(', ')}`);
  if (codes.every((code) => code === 0)) books.forget(topic);
}

export async function deleteGroup({ context, name, books }: GroupParts): Promise<void> {
  const request = { groupsNames: [context.full(name)] };
  const { errorCode } = (await context.coordinate([context.admin, name], 'DeleteGroups', 2, request))
    .results[0]!;
  context.note(name, `delete group: ${codeName(errorCode)}`);
  if (errorCode === 0) books.forget();
}
