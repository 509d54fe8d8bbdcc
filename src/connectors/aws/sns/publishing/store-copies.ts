import type { Slice } from '../../../../base/slices.js';
import type { BrokerError } from '../../../../core/errors.js';
import type { OutgoingMessage } from '../../../../core/message.js';
import type { SendOutcome } from '../../../../core/queue-types.js';
import { md5Hex } from '../../wire/md5.js';
import { queueCopy } from './queue-copy.js';
import type { PublishGrant } from '../../../../core/access/grants.js';
import { COPIES_PER_STEP, deadLetterDraft, type Copy } from './copies.js';
import type { PublishContext } from './context.js';
import { isTransient } from '../../shared/errors.js';

/** Limits on the copies in one journal entry. A larger fan-out is split into several entries. */
const ENTRY_COPIES_MAX = 10_000;
const ENTRY_BYTES_MAX = 64 * 1024 * 1024;
const TOGETHER = { together: true } as const;

export async function storeCopies(
  services: PublishContext,
  grant: PublishGrant,
  copies: readonly Copy[],
  slice: Slice,
): Promise<void> {
  for (let from = 0; from < copies.length;) {
    if (copies.length > COPIES_PER_STEP && slice.isSpent()) await slice.next();
    let bytes = 0;
    let to = from;
    while (to < copies.length && to - from < ENTRY_COPIES_MAX) {
      bytes += copies[to]?.message.body.length ?? 0;
      if (bytes > ENTRY_BYTES_MAX && to > from) break;
      to++;
    }
    const part = copies.slice(from, to);
    const messages = part.map(({ message }) => message);
    await handleRefused(services, grant, part, await grant.send(messages, TOGETHER));
    from = to;
  }
}

/** Dead-letters copies that a queue rejected, e.g. after its deletion. Throws on broker-wide failures. */
export async function handleRefused(
  services: PublishContext,
  grant: Pick<PublishGrant, 'send'>,
  copies: readonly Copy[],
  outcomes: readonly SendOutcome[],
): Promise<void> {
  const deadLetters: OutgoingMessage[] = [];
  for (let i = 0; i < copies.length; i++) {
    const outcome = outcomes[i];
    const copy = copies[i];
    if (copy === undefined || outcome?.ok !== false) continue;
    if (isTransient(outcome.error)) throw outcome.error;
    const deadLetter = deadLetterDraft(services, copy.subscription, copy.content, outcome.error.message);
    if (deadLetter === undefined) countRefused(services, outcome.error);
    else deadLetters.push(queueCopy(services, deadLetter, md5Hex(deadLetter.body)));
  }
  if (deadLetters.length === 0) return;
  for (const outcome of await grant.send(deadLetters)) {
    if (outcome.ok) continue;
    if (isTransient(outcome.error)) throw outcome.error;
    countRefused(services, outcome.error);
  }
}

function countRefused({ counters, events }: PublishContext, error: BrokerError): void {
  counters.fanOutDropped++;
  events.countRefusedCopy(error);
}
