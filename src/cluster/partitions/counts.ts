/** The most partitions that a cluster can have. */
export const PARTITIONS_MAX = 256;

/**
 * The partitions of a new cluster: the controller, and two for each node. A queue stays in its partition, so this lets twice as many nodes
 * share the existing queues evenly. More would cost memory on the NATS servers (docs/adr/0103).
 */
export function partitionsFor(nodes: number): number {
  return Math.min(2 * nodes + 1, PARTITIONS_MAX);
}

/** Whether each node can lead a partition besides the controller, which gets no ordinary queues. */
export function isEnoughFor(partitions: number, nodes: number): boolean {
  return partitions > nodes;
}
