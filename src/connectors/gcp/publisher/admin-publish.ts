import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { BrokerError } from '../../../core/errors.js';
import type { PublishRequest, PublishResult, TopicMessage } from '../../kit/resources/resources.js';
import { requireAccess } from '../requests/access.js';
import { GCP_LIMITS } from '../config.js';
import { brokerErrorOf, invalidArgument } from '../errors.js';
import { ORDERING_KEY_TAG } from '../messages/message-mapping.js';
import type { GcpServices } from '../services.js';
import { PublishRequestSchema, PublishResponseSchema } from '../wire/gen/google/pubsub/v1/pubsub_pb.js';
import { decodePublishRequest, type PublishRequestView } from '../wire/publish.js';
import { publish } from './operations/publish.js';

/** Most body bytes that are put into one Publish request. A larger message gets its own request. */
const BATCH_BYTES_MAX = 1024 * 1024;
/** Attributes that the server adds on a topic with a schema. Those of a moved or saved message describe its old topic. */
export const SCHEMA_ATTRIBUTE_PREFIX = 'googclient_schema';

/** Publishes the admin API's messages through the Publish operation. `services` are those of the request's client. */
export async function publishForAdmin(
  services: GcpServices,
  request: PublishRequest,
): Promise<PublishResult> {
  const { projects } = services.catalog;
  const topic = projects.reachableName(services.config.defaultProject, 'topics', request.resource.id);
  requireAccess({ client: request.client, projects }, 'publish', { topic });
  const ids: string[] = [];
  const publishBatch = async (batch: readonly TopicMessage[]): Promise<void> => {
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
function* batchesOf(messages: readonly TopicMessage[]): Generator<readonly TopicMessage[]> {
  let batch: TopicMessage[] = [];
  let bytes = 0;
  for (const message of messages) {
    const [first] = batch;
    bytes += message.body.length;
    const isFull = bytes > BATCH_BYTES_MAX || batch.length >= GCP_LIMITS.publishMessagesMax;
    if (first !== undefined && (isFull || orderingKeyOf(first) !== orderingKeyOf(message))) {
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
  batch: readonly TopicMessage[],
): Promise<readonly string[]> {
  return fromBinary(PublishResponseSchema, await publish(services, requestOf(topic, batch))).messageIds;
}

export function requestOf(topic: string, batch: readonly TopicMessage[]): PublishRequestView {
  const request = create(PublishRequestSchema, { topic, messages: batch.map(pubsubMessageOf) });
  return decodePublishRequest(toBinary(PublishRequestSchema, request));
}

function pubsubMessageOf(message: TopicMessage): {
  data: Uint8Array;
  attributes: Record<string, string>;
  orderingKey: string;
} {
  const { body, tags, metadata = '', deduplicationId, moveId } = message;
  const isMoved = (moveId ?? message.saved) !== undefined;
  if (metadata !== '' && !isMoved)
    throw invalidArgument('Pub/Sub messages have no metadata (--metadata). Use a tag instead.');
  if (deduplicationId !== undefined)
    throw invalidArgument('Pub/Sub does not deduplicate messages (--dedup-id).');
  const attributes = [...tags].filter(([name]) => !isMoved || !name.startsWith(SCHEMA_ATTRIBUTE_PREFIX));
  return { data: body, attributes: Object.fromEntries(attributes), orderingKey: orderingKeyOf(message) };
}

function orderingKeyOf({ groupId, tags }: TopicMessage): string {
  return groupId ?? tags.get(ORDERING_KEY_TAG) ?? '';
}
