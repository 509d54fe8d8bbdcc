/** The name under which the coordinator records a partition's leader. */
export function claimOf(partition: number): string {
  return `partition-${partition}`;
}
