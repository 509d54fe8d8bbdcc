import type { BatchLogs, LogOffsets } from '../../../core/batch-types.js';
import type { ChannelName } from '../../../core/channel-name.js';
import { readRecords, type KafkaRecord } from '../wire/batch/records.js';
import { wireBatchOf } from './wire-batches.js';

export async function offsetsOf(batches: BatchLogs, channel: ChannelName): Promise<LogOffsets> {
  return (await batches.describe({ channel })).offsets;
}

/** The first record whose timestamp is at least `time`, or with `latest` the first that has the highest timestamp. */
export async function recordAtTime(
  batches: BatchLogs,
  channel: ChannelName,
  time: number | 'latest',
): Promise<Pick<KafkaRecord, 'offset' | 'timestamp'> | undefined> {
  for (let from = 0; ;) {
    const last = await batches.findTime({ channel, offset: from, time });
    if (last === undefined) return undefined;
    const page = await batches.read({
      channel,
      offset: last,
      maxBytes: 0,
      atLeastOne: true,
      committedOnly: false,
    });
    let found: KafkaRecord | undefined;
    for (const batch of page.batches)
      for (const record of readRecords(wireBatchOf(batch))) {
        if (record.offset < page.offsets.start) continue;
        if (time !== 'latest' && record.timestamp >= time) return record;
        if (time === 'latest' && record.timestamp > (found?.timestamp ?? -1)) found = record;
      }
    if (found !== undefined) return found;
    // The matching records of this batch were deleted or compacted.
    from = last + 1;
  }
}
