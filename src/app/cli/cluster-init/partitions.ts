/**
 * The partitions of a new cluster: the controller, and one for each host. The queues of a partition share its commits, and every busy
 * partition takes memory on three NATS servers (docs/adr/0075).
 */
export function partitionsFor(hosts: number): number {
  return hosts + 1;
}
