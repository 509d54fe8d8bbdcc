import { ByteWriter } from '../../../base/bytes.js';
import type { CoreContext } from '../../core-context.js';
import type { OutgoingMessage } from '../../message.js';
import { encodeMessage } from '../../message-codec.js';
import type { EventLog } from '../event-log.js';
import { messageAsBatch } from '../../records/batch-codec.js';

/** Throws if the protocol of a batch log refuses one of these messages. It sees them as it will when they are read. */
export function admitMessages(
  { translators }: CoreContext,
  log: EventLog,
  events: readonly OutgoingMessage[],
): void {
  const admit = translators.get(log.settings.batchFormat ?? '')?.admit;
  if (admit === undefined) return;
  for (const event of events) {
    const w = new ByteWriter(event.body.length + 256);
    encodeMessage(w, event, log.mintId, 0);
    const { message, body } = messageAsBatch(w.buffer.subarray(0, w.length), translators, {
      offset: 0,
      storedAt: 0,
    });
    if (message !== undefined) admit(log.name, message, body);
  }
}
