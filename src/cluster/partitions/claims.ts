/** Whose claim makes its holder the owner of a partition. */
export function claimOf(partition: number): string {
  return `partition-${partition}`;
}
