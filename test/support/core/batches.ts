import { NO_PRODUCER, type BatchPage, type NewBatch } from '../../../src/core/batch-types.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { LogSettings } from '../../../src/core/log-types.ts';
import type { Translator } from '../../../src/core/message.ts';
import type { OwnBroker } from '../../../src/core/own-broker.ts';

export const BATCH_LOG = 'batches' as ChannelName;

/** A batch format for tests: the records' texts, separated by commas. An empty text is a record that was removed. */
export const COMMAS: Translator = Object.assign(() => ({ tags: new Map<string, string>() }), {
  unpack: (_log: ChannelName, { offset, body }: { offset: number; body: Uint8Array }) =>
    Buffer.from(body)
      .toString()
      .split(',')
      .flatMap((text, i) =>
        text === '' ? [] : { offset: offset + i, message: { id: text, body: Buffer.from(text) } },
      ),
});

export async function createBatchLog(
  broker: OwnBroker,
  channel = BATCH_LOG,
  settings: Partial<LogSettings> = {},
): Promise<void> {
  await broker.change([{ do: 'create-log', channel, settings: { batchFormat: 'commas', ...settings } }]);
  broker.registerTranslator('commas', COMMAS);
}

export function batchOf(records: string, more: Partial<NewBatch> = {}): NewBatch {
  return {
    channel: BATCH_LOG,
    kind: 'records',
    body: Buffer.from(records),
    count: records.split(',').length,
    maxTime: 0,
    producerId: NO_PRODUCER,
    producerEpoch: 0,
    firstSequence: 0,
    clientId: '',
    ...more,
  };
}

export async function readAll(broker: OwnBroker, offset = 0, committedOnly = false): Promise<BatchPage> {
  const request = { channel: BATCH_LOG, offset, maxBytes: Infinity, atLeastOne: true, committedOnly };
  const page = await broker.batches.read(request);
  if (page.next === offset || page.next >= (committedOnly ? page.offsets.stable : page.offsets.end))
    return page;
  const rest = await readAll(broker, page.next, committedOnly);
  return {
    ...rest,
    batches: [...page.batches, ...rest.batches],
    aborted: [...page.aborted, ...rest.aborted],
  };
}

/** What other protocols read, as `offset:text`. */
export async function committedRecords(broker: OwnBroker): Promise<string[]> {
  const events = await broker.readLog({ channel: BATCH_LOG, fromSequence: 1, max: 100_000 });
  return events.map(({ sequence, message }) => `${sequence - 1}:${Buffer.from(message.body).toString()}`);
}
