import type { BatchLogs, LogOffsets } from '../../../core/batch-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { readRecords, type KafkaRecord } from '../wire/batch/records.ts';
import { wireBatchOf } from './wire-batches.ts';

export async function offsetsOf(batches: BatchLogs, channel: ChannelName): Promise<LogOffsets> {
  return (await batches.describe({ channel })).offsets;
}

/** The first record whose timestamp is at least `time`, or with `latest` the first that has the highest timestamp. */
export async function recordAtTime(
  batches: BatchLogs,
  channel: ChannelName,
  time: number | 'latest',
): Promise<Pick<KafkaRecord, 'offset' | 'timestamp'> | undefined> {
  let highest: KafkaRecord | undefined;
  for (let from = 0; ;) {
    const last = await batches.findTime({ channel, offset: from, time });
    if (last === undefined) return highest;
    const page = await batches.read({
      channel,
      offset: last,
      maxBytes: 0,
      atLeastOne: true,
      committedOnly: false,
    });
    let isWhole = true;
    for (const batch of page.batches)
      for (const record of readRecords(wireBatchOf(batch))) {
        if (record.offset < page.offsets.start) isWhole = false;
        else if (time !== 'latest' && record.timestamp >= time) return record;
        else if (time === 'latest' && record.timestamp > (highest?.timestamp ?? -1)) highest = record;
      }
    if (highest !== undefined && isWhole) return highest;
    // The matching records of this batch were deleted or compacted.
    from = last + 1;
  }
}
