import { ByteWriter } from '../../../base/bytes.ts';
import { storedShareBytes } from '../../../base/memory/stored-share.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { OutgoingMessage } from '../../message.ts';
import { encodeMessage } from '../../message-codec.ts';
import { LOW_MEMORY } from '../../queue/enqueue/send-targets.ts';
import { EVENT_MEMORY_BYTES } from '../event-index.ts';
import type { EventLog } from '../event-log.ts';
import { messageAsBatch } from '../../records/batch-codec.ts';

/**
 * Refuses an append if memory is short and an open transaction keeps too much of this log's index in memory. The index
 * cannot be paged out from the first open transaction on, and would otherwise raise the memory alarm for all clients.
 */
export function requireIndexRoom({ memory, limits }: CoreContext, { name, index, batches }: EventLog): void {
  if (batches === undefined || batches.producers.open.size === 0) return;
  const shareBytes = storedShareBytes(memory.storedBytes, limits.memoryBytesMax);
  if (shareBytes === Infinity) return;
  const bytes = (index.end - index.atOffset(batches.stable)) * EVENT_MEMORY_BYTES;
  if (memory.mayGrow({ kind: 'resource', name, bytes }, shareBytes)) return;
  throw new BrokerError(
    'unavailable',
    `${LOW_MEMORY}, and log '${name}' holds too much of it behind an open transaction. Commit or abort that transaction`,
  );
}

/**
 * Throws if the protocol of a batch log refuses one of these messages. The protocol sees each message in the form in which
 * it will later be read.
 */
export function admitMessages(core: CoreContext, log: EventLog, events: readonly OutgoingMessage[]): void {
  requireIndexRoom(core, log);
  const admit = core.translators.get(log.settings.batchFormat ?? '')?.admit;
  if (admit === undefined) return;
  for (const event of events) {
    const w = new ByteWriter(event.body.length + 256);
    encodeMessage(w, event, log.mintId, 0);
    const { message, body } = messageAsBatch(w.buffer.subarray(0, w.length), core.translators, {
      offset: 0,
      storedAt: 0,
    });
    if (message !== undefined) admit(log.name, message, body);
  }
}
