// During a rolling upgrade, some nodes lack what newer nodes use. Every node announces its features, so that a caller can choose an
// encoding that the other node knows, or name the node to upgrade. See docs/adr/0049.
import { BrokerError } from '../core/errors.ts';
import type { ServiceName } from '../core/ports/node-bus.ts';
import { STORE_FEATURES } from '../core/ports/store-features.ts';
import type { Coordinator, Member, MemberAbout } from './contract.ts';

/**
 * What a node announces beside its declared services: the calls and streams of the cluster's own protocols, and what it does in them. This
 * version takes all but `admit` for granted, but the previous release refuses or distrusts a node that lacks one. So never rename or remove one.
 */
const NODE_FEATURES = [
  // Calls to a partition (`Ask` in remote/protocol.ts).
  'browse',
  'take',
  'inspect',
  'admit',
  // A call and a service.
  'reclaim',
  // Services between nodes.
  'arrived-calls',
  'catalog.resume',
  'clock',
  'site.unwanted',
  // The node writes to a member's witness before it ends that member's term.
  'lease.witness',
  // The node routes a dead letter again if its target was deleted while it was in transit.
  'outbox.routing',
] as const;

export type NodeFeature = (typeof NODE_FEATURES)[number];

/** A feature that the previous release was the first to announce. */
const SINCE_PREVIOUS_RELEASE: NodeFeature = 'site.unwanted';

/** Adds this version's features to what a node reports in its heartbeat. */
export function withFeatures(about: MemberAbout, services: readonly ServiceName[] = []): MemberAbout {
  const features = new Set([...NODE_FEATURES, ...services.map(({ name }) => name), ...STORE_FEATURES.keys()]);
  return { ...about, features: [...features].join(' ') };
}

/** Whether the member's last heartbeat listed the feature. */
export function announces({ about }: Member, feature: string): boolean {
  return String(about?.['features'] ?? '')
    .split(' ')
    .includes(feature);
}

/** The other nodes that have not announced the feature. */
function membersWithout(coordinator: Coordinator, feature: string): readonly Member[] {
  return coordinator.members().filter((one) => one.id !== coordinator.self.id && !announces(one, feature));
}

/** Whether the member runs a release before the previous one, beside which this version does not run. */
export function isUnsupported(member: Member): boolean {
  return member.about !== undefined && !announces(member, SINCE_PREVIOUS_RELEASE);
}

/** Throws `precondition`, with the name of each node to upgrade, unless all other nodes announce these features. */
export function requireOnAllNodes(coordinator: Coordinator, features: readonly string[]): void {
  for (const feature of features) {
    const older = membersWithout(coordinator, feature);
    if (older.length === 0) continue;
    throw new BrokerError(
      'precondition',
      `Cannot use ${feature} until every node of the cluster supports it. ${older.map(upgradeAdvice).join('. ')}`,
    );
  }
}

/** The answer of a node that has no such service, or is still starting. */
export function missingService(service: string): BrokerError {
  return new BrokerError('unavailable', `The target node does not provide service ${service}`, {
    errorCode: 'missing-service',
  });
}

/** Names a node as `polymq cluster status` does. */
export function describeNode({ id, about }: Member): string {
  return about?.['host'] === undefined ? id : `${id} on ${about['host']}`;
}

export function upgradeAdvice(member: Member): string {
  return `Node ${describeNode(member)} runs an older version of Polymq. Upgrade that node`;
}
