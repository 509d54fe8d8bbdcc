/** The name under which the coordinator records a partition's leader. */
export function leadershipNameOf(partition: number): string {
  return `partition-${partition}`;
}
