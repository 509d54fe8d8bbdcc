import type { Topic } from '../../topics/topics.ts';

export interface AssignedTopic {
  readonly topic: string;
  readonly topicId: string;
  readonly partitions: number[];
}

/**
 * Deals each topic's partitions to its subscribers in turn, until every partition has a member and every member a partition. It is not
 * sticky, because a member keeps its locks in a partition that it loses. Returns the assignments by member id.
 */
export function assignShares(
  members: readonly { readonly id: string; readonly topicNames: readonly string[] }[],
  topics: readonly Topic[],
): Map<string, AssignedTopic[]> {
  const assignments = new Map<string, AssignedTopic[]>();
  const subscribers = new Map(topics.map(({ name }): [string, string[]] => [name, []]));
  for (const { id, topicNames } of members.toSorted((a, b) => (a.id < b.id ? -1 : 1))) {
    assignments.set(id, []);
    for (const name of topicNames) subscribers.get(name)?.push(id);
  }
  let turn = 0;
  for (const { name: topic, id: topicId, partitions: count } of topics) {
    const ids = subscribers.get(topic) ?? [];
    for (const [i, id] of ids.entries()) {
      const partitions: number[] = [];
      for (let next = ((i + turn) % ids.length) % count; next < count; next += ids.length)
        partitions.push(next);
      assignments.get(id)?.push({ topic, topicId, partitions });
    }
    turn += count;
  }
  return assignments;
}
