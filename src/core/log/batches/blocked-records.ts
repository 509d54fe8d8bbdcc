import type { BatchLogs } from '../../batch-types.ts';
import type { ChannelName } from '../../channel-name.ts';

/**
 * How many bytes are read after the beginning of an open transaction. All offsets beyond them are counted as confirmed
 * records.
 */
const READ_BYTES_MAX = 1024 * 1024;

/** Counts the confirmed records that wait behind an open transaction. `offset` must not be before the stable offset. */
export async function countBlockedRecords(
  logs: BatchLogs,
  channel: ChannelName,
  offset: number,
): Promise<number> {
  const {
    batches,
    next,
    offsets: { end },
  } = await logs.read({ channel, offset, maxBytes: READ_BYTES_MAX, atLeastOne: true, committedOnly: false });
  const open = new Map<number, number>();
  let confirmed = Math.max(end - next, 0);
  for (const { kind, count, producerId } of batches) {
    const held = open.get(producerId) ?? 0;
    if (kind === 'commit') confirmed += held;
    if (kind === 'commit' || kind === 'abort') open.delete(producerId);
    else if (kind === 'transactional') open.set(producerId, held + count);
    else confirmed += count;
  }
  return confirmed;
}
