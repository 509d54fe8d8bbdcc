import * as v from 'valibot';
import { recordsPath } from '../messages/records.js';
import type { NamedTopic } from '../broker/warnings.js';
import { dataResult } from './results.js';
import { anyAnswer, type ToolContext } from './tool.js';

const recordPage = v.object({
  records: v.array(anyAnswer),
  examined: v.number(),
  partlyDecoded: v.optional(v.number()),
  more: v.boolean(),
  cursor: v.string(),
});

/** One step through the records of a topic with partitions. The fields that only serve a copy are left out. */
export async function topicRecords(
  { api, signal }: ToolContext,
  topic: NamedTopic,
  query: object,
): Promise<ReturnType<typeof dataResult>> {
  const body = { partition: topic.partition, ...query };
  const { records, examined, partlyDecoded, more, cursor } = await api.post(
    recordPage,
    recordsPath(topic),
    body,
    {
      signal,
    },
  );
  const shown = records.map(
    ({ attributes: _attributes, properties: _properties, protocol: _protocol, ...rest }) => rest,
  );
  const note = 'The topic has more records. To continue, repeat the call with its `cursor`.';
  return dataResult({ records: shown, examined, partlyDecoded, ...(more && { cursor }) }, more ? [note] : []);
}
