import { batchJson, batchResult, failedEntry, readBatch } from '../../shared/calls/batch.ts';
import type { BatchEntry, BatchResult, FailedEntry } from '../../shared/calls/batch.ts';
import { toAwsError, invalidParameterValue, SQS_ERRORS } from '../../shared/errors.ts';
import { operation } from '../../shared/calls/operation.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { flatList, scalar, structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import {
  checkMessage,
  MessageTooLong,
  noDeduplicationId,
  prepareMessage,
  sentFieldsJson,
  sentMessage,
} from '../messages/outgoing-message.ts';
import type { CheckedMessage, PreparedMessage, SentMessage } from '../messages/outgoing-message.ts';
import { queueOf, type QueueContext, type Queue } from '../queues/queue-registry.ts';
import { failedEntries, outgoingFields, sentFields } from '../shapes.ts';

const BATCH_BYTES_MAX = 1_048_576;
const ENTRY = 'SendMessageBatchRequestEntry';

/** The result of one successful batch entry. */
class SentEntry implements SentMessage {
  readonly Id: string;
  readonly MD5OfMessageBody: string;
  readonly MessageId: string;
  readonly MD5OfMessageAttributes: string | undefined;
  readonly MD5OfMessageSystemAttributes: string | undefined;
  readonly SequenceNumber: string | undefined;

  constructor(id: string, sent: SentMessage) {
    this.Id = id;
    this.MD5OfMessageBody = sent.MD5OfMessageBody;
    this.MessageId = sent.MessageId;
    this.MD5OfMessageAttributes = sent.MD5OfMessageAttributes;
    this.MD5OfMessageSystemAttributes = sent.MD5OfMessageSystemAttributes;
    this.SequenceNumber = sent.SequenceNumber;
  }
}

/** SendMessageBatch: stores up to ten messages in one journal entry. An invalid message fails alone. */
export const sendMessageBatch = operation<QueueContext, BatchResult<SentEntry>>({
  name: 'SendMessageBatch',
  access: onQueue('write', 'none'),
  input: structure({
    QueueUrl: scalar,
    Entries: flatList(ENTRY, structure({ Id: scalar, ...outgoingFields })),
  }),
  output: structure({
    Successful: flatList('SendMessageBatchResultEntry', structure({ Id: scalar, ...sentFields })),
    Failed: failedEntries,
  }),
  async run(call) {
    const queue = queueOf(call);
    const entries = readBatch(call.input, { name: 'Entries', shape: ENTRY, errors: SQS_ERRORS });
    if (queue.fifo) checkOrdered(queue, entries);
    const { ids, checked, failed } = checkAll(call, queue, entries);
    if (checked.length === 0) return batchResult<SentEntry>([], failed);
    const prepared = checked.map((message) => prepareMessage(call, message));
    const outcomes = await call.services.broker.send(
      prepared.map(({ message }) => message),
      { form: 'send' },
    );
    const successful: SentEntry[] = [];
    for (let i = 0; i < prepared.length; i++) {
      const id = ids[i] as string;
      try {
        const sent = sentMessage(queue, prepared[i] as PreparedMessage, outcomes[i]);
        successful.push(new SentEntry(id, sent));
      } catch (error) {
        failed.push(failedEntry(id, toAwsError('sqs', error)));
      }
    }
    return batchResult(successful, failed);
  },
  toJson: (result) => batchJson(result, (sent) => `,${sentFieldsJson(sent)}`),
});

/** A missing group id or deduplication id fails the whole FIFO batch. Throws InvalidParameterValue. */
function checkOrdered({ contentBasedDedup }: Queue, entries: readonly BatchEntry[]): void {
  if (entries.some(({ input }) => input['MessageGroupId'] === undefined)) {
    throw invalidParameterValue('The request must contain the parameter MessageGroupId.');
  }
  if (!contentBasedDedup && entries.some(({ input }) => input['MessageDeduplicationId'] === undefined)) {
    throw noDeduplicationId();
  }
}

/** Validates all entries and returns the invalid ones in `failed`. Throws BatchRequestTooLong. */
function checkAll(
  call: Call<QueueContext>,
  queue: Queue,
  entries: readonly BatchEntry[],
): {
  readonly ids: readonly string[];
  /** In the same order as `ids`. */
  readonly checked: readonly CheckedMessage[];
  readonly failed: FailedEntry[];
} {
  const ids: string[] = [];
  const checked: CheckedMessage[] = [];
  const failed: FailedEntry[] = [];
  let bytes = 0;
  for (const { id, input } of entries) {
    try {
      const message = checkMessage(call, queue, input);
      checked.push(message);
      ids.push(id);
      bytes += message.bytes;
    } catch (error) {
      failed.push(
        failedEntry(id, error instanceof MessageTooLong ? error.ofBatch : toAwsError('sqs', error)),
      );
      const body = input['MessageBody'];
      if (typeof body === 'string') bytes += Buffer.byteLength(body);
    }
  }
  if (bytes > BATCH_BYTES_MAX) {
    throw new AwsError(
      SQS_ERRORS.batchRequestTooLong,
      `Batch requests cannot be longer than ${BATCH_BYTES_MAX} bytes. You have sent ${bytes} bytes.`,
    );
  }
  return { ids, checked, failed };
}
