// During a rolling upgrade, some nodes lack calls that newer nodes make. The caller's error then names the node to upgrade.
import type { Member } from './contract.js';

/** Every node reports this as `callsVersion`. Raise it with each new node-to-node call. The first releases report none. */
export const CALLS_VERSION = 1;

/** False while nothing is known about the member. */
export function isOlder({ about }: Member): boolean {
  return about !== undefined && Number(about['callsVersion'] ?? 0) < CALLS_VERSION;
}

/** Whether a node answered that it has no such service, in the words of any release. A node that is still starting says so too. */
export function isMissingService(error: unknown): boolean {
  return (
    error instanceof Error && /^(nobody serves|The target node does not provide service) /.test(error.message)
  );
}

/** Names a node as `polymq cluster status` does. */
export function upgradeAdvice({ id, about }: Member): string {
  const host = about?.['host'] === undefined ? '' : ` on ${about['host']}`;
  return `Node ${id}${host} runs an older version of Polymq. Upgrade that node`;
}
