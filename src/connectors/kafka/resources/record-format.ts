import type { RecordFormat } from '../../kit/resources/partitions.js';
import { recordAtTime } from '../records/offsets.js';
import { KEY_TAG, keyTag, tagsOfHeaders } from '../records/tags.js';
import { FORMAT, recordOfMessage } from '../records/translator.js';

export const RECORD_FORMAT: RecordFormat = {
  protocol: FORMAT,
  show({ message, storedAt }, partition) {
    const { id, metadata, tags, origin, body } = message;
    const record = recordOfMessage({ id, metadata, tags: [...tags], origin }, body, storedAt);
    const [tag, key] = record.key === null ? [] : keyTag(record.key);
    return {
      ...record,
      messageId: id,
      attributes: tagsOfHeaders(record.headers),
      properties: {
        ...(key !== undefined && { [tag === KEY_TAG ? 'key' : 'key-base64']: key }),
        partition: String(partition),
        ...(record.value === null && { tombstone: 'true' }),
      },
    };
  },
  offsetAt: async (batches, log, time) => (await recordAtTime(batches, log, time))?.offset,
};
