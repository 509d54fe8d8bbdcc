// Purges a queue or a topic with partitions, or says what that would delete.
import { labelOf, notPurgeable } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { PurgeResult, PurgeScope } from '../../core/queue-types.ts';
import type { ResourceView } from '../resources/view.ts';
import { holdingOf, messagesIn, NOTHING, sumOf, type Counts } from './holdings.ts';
import { namesOf, type Report } from './report.ts';
import { countOf, describeCounts, sentence, tenseOf } from './words.ts';

export interface Purge extends Pick<PurgeScope, 'delayed' | 'inFlight'> {
  readonly senderId: string;
  readonly dryRun: boolean;
}

export interface Purged {
  readonly purged: PurgeResult;
  readonly report: Report;
}

type Queue = Pick<Resource, 'kind' | 'id' | 'type' | 'name' | 'channel' | 'deadLetterQueues' | 'partitions'>;

export async function purgeResource(view: ResourceView, resource: Resource, purge: Purge): Promise<Purged> {
  const { manager, client } = view;
  if (resource.partitions === undefined) {
    if (resource.role !== 'queue') throw notPurgeable(resource);
    return purgeQueue(client, resource, purge);
  }
  const { senderId, dryRun } = purge;
  const { records, uncommitted } = await manager.purge({ client, senderId }, resource, { dryRun });
  const kept = [{ count: uncommitted, reason: 'from the start of an open transaction on' }];
  return {
    purged: { ready: records, delayed: 0, inFlight: 0 },
    report: reportOf(resource, dryRun, { ...NOTHING, records }, kept),
  };
}

/** It needs no connector, and runs on any node. */
export async function purgeQueue(client: Client, queue: Queue, purge: Purge): Promise<Purged> {
  const { broker } = client;
  const { channel, deadLetterQueues = [] } = queue;
  const { senderId, dryRun, delayed, inFlight } = purge;
  const scope = { client: senderId, ready: true, delayed, inFlight };
  client.require('queue', 'read', channel);
  const done = dryRun ? undefined : await broker.purge(channel, scope);
  const visible = deadLetterQueues.filter((one) => client.sees('queue', one));
  // The purge has happened, so a partition that loses its leader now must not make it fail.
  await broker.refresh([channel, ...visible], { waitsForLeader: dryRun })?.catch((error: unknown) => {
    if (dryRun) throw error;
  });
  const held = holdingOf(broker, { kind: 'queue', channel })?.counts ?? NOTHING;
  const purged = done ?? {
    ready: held.ready,
    delayed: delayed ? held.delayed : 0,
    inFlight: inFlight ? held.inFlight : 0,
  };
  const deadLetters = visible.flatMap(
    (one) => holdingOf(broker, { kind: 'dead-letters', channel: one }) ?? [],
  );
  const kept = [
    {
      count: inFlight ? 0 : held.inFlight,
      reason:
        'in flight, and return unless acknowledged. To delete those too, add --in-flight (inFlight in the API)',
    },
    { count: delayed ? 0 : held.delayed, reason: 'delayed' },
    { count: messagesIn(sumOf(deadLetters)), reason: 'in its dead-letter queue, which is purged separately' },
  ];
  return { purged, report: reportOf(queue, dryRun, { ...NOTHING, ...purged }, kept) };
}

function reportOf(subject: Queue, dryRun: boolean, destroyed: Counts, mayBeKept: Report['kept']): Report {
  const kept = mayBeKept.filter(({ count }) => count > 0);
  const noun = subject.partitions === undefined ? 'message' : 'record';
  const counted = describeCounts(destroyed) || `no ${noun}s`;
  return {
    dryRun,
    summary: `${tenseOf(dryRun)('This deletes', 'Deleted')} ${counted} from ${labelOf(subject)}.`,
    details: kept.map(({ count, reason }) => sentence(`${countOf(count, noun)} will stay ${reason}`)),
    action: 'purge',
    resource: namesOf(subject),
    outcome: 'purged',
    losesMessages: messagesIn(destroyed) > 0,
    destroyed,
    kept,
    changes: [],
    removed: [],
    removedTotal: 0,
    dependents: [],
    dependentsTotal: 0,
    consumers: 0,
    declaredIn: [],
  };
}
