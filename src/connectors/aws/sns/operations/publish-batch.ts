import { BATCH_ENTRIES_MAX, failedEntry } from '../../shared/calls/batch.ts';
import type { BatchEntry, FailedEntry } from '../../shared/calls/batch.ts';
import { toAwsError, missingParameter, SNS_ERRORS } from '../../shared/errors.ts';
import { listOf, optionalText, structureOf } from '../../shared/calls/input.ts';
import type { Input } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { memberList, scalar, scalars, structure } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { topicOf } from '../arn.ts';
import { deliver, partialFaultOf, publishWithFaults } from '../publishing/fan-out.ts';
import { checkBatch, publicationFields, readPublication } from '../publishing/publication.ts';
import type { Publication } from '../publishing/publication.ts';
import type { PublishContext } from '../publishing/context.ts';

const ID_CHARS_MAX = 80;

/** PublishBatch: publishes up to ten messages together. An invalid message fails alone. */
export const publishBatch = operation<PublishContext>({
  name: 'PublishBatch',
  access: onTopic('write', 'none'),
  input: structure({
    TopicArn: scalar,
    PublishBatchRequestEntries: memberList(structure({ Id: scalar, ...publicationFields })),
  }),
  output: structure({
    Successful: memberList(scalars('Id', 'MessageId', 'SequenceNumber')),
    Failed: memberList(scalars('Id', 'Code', 'Message', 'SenderFault')),
  }),
  async run(call) {
    const topic = topicOf(call, call.input);
    const entries = readEntries(call.input);
    checkBatch(
      topic,
      entries.map(({ input }) => input),
    );
    const failed: FailedEntry[] = [];
    const ids: string[] = [];
    const publications: Publication[] = [];
    let bytes = 0;
    for (const [index, { id, input }] of entries.entries()) {
      try {
        const publication = readPublication(call, topic, input, index + 1);
        bytes += publication.bytes;
        const fault = partialFaultOf(call, topic, publication);
        if (fault !== undefined) {
          failed.push(failedEntry(id, toAwsError('sns', fault)));
          continue;
        }
        publications.push(publication);
        ids.push(id);
      } catch (caught) {
        const error = toAwsError('sns', caught);
        // Attributes that cannot be read fail the whole request, as on AWS.
        if (error.kind !== SNS_ERRORS.invalidParameter) throw error;
        failed.push(failedEntry(id, error));
      }
    }
    if (bytes > topic.messageBytesMax) {
      throw new AwsError(
        SNS_ERRORS.batchRequestTooLong,
        'The length of all the messages put together is more than the limit.',
      );
    }
    const published =
      publications.length === 0
        ? []
        : await publishWithFaults(call, { topic, publications }, () => deliver(call, topic, publications));
    return {
      Successful: published.map(({ MessageId, SequenceNumber }, i) => ({
        Id: ids[i],
        MessageId,
        SequenceNumber,
      })),
      Failed: failed,
    };
  },
});

/** Reads 1 to 10 entries with valid, distinct ids. Throws SNS's batch errors. */
function readEntries(input: Input): readonly BatchEntry[] {
  const list = listOf(input, 'PublishBatchRequestEntries');
  if (list.length === 0) {
    throw new AwsError(SNS_ERRORS.emptyBatchRequest, "The batch request doesn't contain any entries.");
  }
  if (list.length > BATCH_ENTRIES_MAX) {
    throw new AwsError(
      SNS_ERRORS.tooManyEntriesInBatchRequest,
      'The batch request contains more entries than permissible.',
    );
  }
  const entries = list.map((raw) => {
    const entry = structureOf(raw, 'PublishBatchRequestEntries');
    const id = optionalText(entry, 'Id');
    if (id === undefined || id === '') throw missingParameter('Id');
    return { id, input: entry };
  });
  if (new Set(entries.map(({ id }) => id)).size < entries.length) {
    throw new AwsError(
      SNS_ERRORS.batchEntryIdsNotDistinct,
      'Two or more batch entries in the request have the same Id.',
    );
  }
  for (const { id } of entries) {
    if (id.length > ID_CHARS_MAX) {
      throw new AwsError(
        SNS_ERRORS.invalidBatchEntryId,
        `The Id of a batch entry in the batch request is too long: ${id.slice(0, 200)}`,
      );
    }
    if (!/^[A-Za-z0-9_-]+$/.test(id)) {
      throw new AwsError(
        SNS_ERRORS.invalidBatchEntryId,
        `The Id of a batch entry in the batch request contains an impermissible character: ${id}`,
      );
    }
  }
  return entries;
}
