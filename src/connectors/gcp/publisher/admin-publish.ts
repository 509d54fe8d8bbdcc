import { fromBinary } from '@bufbuild/protobuf';
import { BrokerError } from '../../../core/errors.ts';
import { attributeTags } from '../../kit/portable/message.ts';
import type { AdminMessage, PublishRequest, PublishResult } from '../../kit/resources/resources.ts';
import { fromPortable, orderingKeyOf, publishRequestOf } from '../messages/portable.ts';
import { requireAccess } from '../requests/access.ts';
import { GCP_LIMITS } from '../config.ts';
import { brokerErrorOf, invalidArgument } from '../errors.ts';
import { ORDERING_KEY_TAG } from '../messages/message-mapping.ts';
import type { GcpServices } from '../services.ts';
import { PublishResponseSchema } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import type { PublishRequestView } from '../wire/publish.ts';
import { publish } from './operations/publish.ts';

/** Most body bytes that are put into one Publish request. A larger message gets its own request. */
const BATCH_BYTES_MAX = 1024 * 1024;

/** Publishes the admin API's messages through the Publish operation. `services` are those of the request's client. */
export async function publishForAdmin(
  services: GcpServices,
  request: PublishRequest,
): Promise<PublishResult> {
  const { projects } = services.catalog;
  const topic = projects.reachableName(services.config.defaultProject, 'topics', request.resource.id);
  requireAccess({ client: request.client, projects }, 'publish', { topic });
  const ids: string[] = [];
  const publishBatch = async (batch: readonly AdminMessage[]): Promise<void> => {
    try {
      ids.push(...(await callPublish(services, topic, batch)));
    } catch (caught) {
      const error = brokerErrorOf(caught);
      if (error.kind !== 'invalid-argument' || batch.length === 1) throw error;
      // An invalid request stores nothing. Publishing one at a time finds the invalid message.
      for (const message of batch) await publishBatch([message]);
    }
  };
  try {
    for (const batch of batchesOf(request.messages)) await publishBatch(batch);
    return { ids };
  } catch (caught) {
    return { ids, error: BrokerError.from(caught) };
  }
}

/** Splits messages into Publish requests, each of which may have only one ordering key. */
function* batchesOf(messages: readonly AdminMessage[]): Generator<readonly AdminMessage[]> {
  let batch: AdminMessage[] = [];
  let bytes = 0;
  for (const message of messages) {
    const [first] = batch;
    bytes += message.body.length;
    const isFull = bytes > BATCH_BYTES_MAX || batch.length >= GCP_LIMITS.publishMessagesMax;
    if (first !== undefined && (isFull || chosenKeyOf(first) !== chosenKeyOf(message))) {
      yield batch;
      batch = [];
      bytes = message.body.length;
    }
    batch.push(message);
  }
  if (batch.length > 0) yield batch;
}

async function callPublish(
  services: GcpServices,
  topic: string,
  batch: readonly AdminMessage[],
): Promise<readonly string[]> {
  return fromBinary(PublishResponseSchema, await publish(services, requestOf(topic, batch))).messageIds;
}

export function requestOf(topic: string, batch: readonly AdminMessage[]): PublishRequestView {
  const messages = batch.map((message) => {
    const isNew = (message.moveId ?? message.saved) === undefined;
    if (message.properties.metadata && isNew)
      throw invalidArgument('Pub/Sub messages have no metadata (--metadata). Use a tag instead.');
    if (message.deduplicationId !== undefined)
      throw invalidArgument('Pub/Sub does not deduplicate messages (--dedup-id).');
    return fromPortable(message, chosenKeyOf(message), isNew);
  });
  return publishRequestOf(topic, messages);
}

function chosenKeyOf(message: AdminMessage): string {
  return message.groupId ?? attributeTags(message.attributes).get(ORDERING_KEY_TAG) ?? orderingKeyOf(message);
}
