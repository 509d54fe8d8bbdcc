/** A set of partitions, each as `topicId/partition`. */
export type Partitions = ReadonlySet<string>;

/** The same set as it is sent and stored. */
export type PartitionList = readonly { readonly topicId: string; readonly partitions: readonly number[] }[];

export const NO_PARTITIONS: Partitions = new Set();

export function partitionKey(topicId: string, partition: number): string {
  return `${topicId}/${partition}`;
}

export function setOf(list: PartitionList): Partitions {
  return new Set(
    list.flatMap(({ topicId, partitions }) => partitions.map((one) => partitionKey(topicId, one))),
  );
}

export function listOf(set: Partitions): PartitionList {
  const byTopic = new Map<string, number[]>();
  for (const key of set) {
    const [topicId = '', partition] = key.split('/');
    byTopic.getOrInsert(topicId, []).push(Number(partition));
  }
  return [...byTopic.keys()]
    .sort()
    .map((topicId) => ({ topicId, partitions: byTopic.get(topicId)?.sort((a, b) => a - b) ?? [] }));
}

export function filtered(set: Partitions, keeps: (key: string) => boolean): Partitions {
  return new Set([...set].filter(keeps));
}

export function isSubset(part: Partitions, whole: Partitions): boolean {
  return [...part].every((key) => whole.has(key));
}

export function isSame(a: Partitions, b: Partitions): boolean {
  return a.size === b.size && isSubset(a, b);
}
