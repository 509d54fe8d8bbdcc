import { decodeBatch, unsealed, type Envelope } from '../../core/outbox/outbox-messages.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { isProvenByCount } from '../catalog/lineage.ts';

/** The distinct envelopes of a batch of outbox messages. */
export function outboxTargetsOf(batch: Uint8Array): readonly Envelope[] {
  return Array.from(new Set(decodeBatch(batch).outboxMessages.map(({ envelope }) => envelope)), unsealed);
}

/**
 * Whether the catalog lists an outbox message's target, or proves that it was deleted. Otherwise the sender may know a newer channel,
 * and the partition would drop the message.
 */
export function knowsTarget(catalog: Catalog, { to, toLog, incarnation }: Envelope): boolean {
  const record = toLog === true ? catalog.channels.log.get(to) : catalog.queueAt(to);
  if (incarnation === undefined) return record !== undefined;
  return incarnation === record?.incarnation || isProvenByCount(catalog.registry, incarnation);
}
