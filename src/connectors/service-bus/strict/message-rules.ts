/** What Azure refuses of the messages that a client sends. */
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { encodeValue } from '../../../transport/amqp10/types/encoder.ts';
import type { Entity } from '../entities/entity.ts';
import type { ServiceBusMessage } from '../messages/message.ts';
import type { Prepared } from '../publishing/publisher.ts';
import { refusal } from './refusal.ts';
import { SERVICE_BUS_POINTS as POINTS } from './strict-points.ts';

/** The size of a batch, also where single messages may be larger. */
export const BATCH_BYTES_MAX = 1024 * 1024;
const PROPERTY_BYTES_MAX = 32 * 1024;

const NOT_ALLOWED = refusal('amqp:not-allowed');
const TOO_LARGE = refusal('amqp:link:message-size-exceeded');

/** What chooses a message's partition in Azure. */
function partitionKeyOf({ settings }: Entity, message: ServiceBusMessage): string | undefined {
  const { sessionId, partitionKey, messageId } = message.system;
  const usesId = settings.requiresDuplicateDetection && message.hasSendersId;
  return sessionId ?? partitionKey ?? (usesId ? messageId : undefined);
}

export function checkMessageStrictly(strict: StrictMode, entity: Entity, message: ServiceBusMessage): void {
  const { path, settings } = entity;
  if (message.propertyBytes > PROPERTY_BYTES_MAX) checkPropertySizes(strict, path, message);
  if (!settings.enablePartitioning) return;
  const { sessionId, partitionKey } = message.system;
  if (sessionId !== undefined && partitionKey !== undefined && sessionId !== partitionKey)
    strict.hit(
      POINTS['servicebus-partition-key'],
      path,
      `A message to the partitioned entity '${path}' has the session id '${sessionId}' and the partition key '${partitionKey}'. They must be the same.`,
      NOT_ALLOWED,
    );
  if (settings.requiresDuplicateDetection && partitionKeyOf(entity, message) === undefined)
    strict.hit(
      POINTS['servicebus-partitioned-duplicates'],
      path,
      `Message to a partitioned entity with duplicate detection enabled must have either PartitionKey or MessageId. '${path}' is such an entity.`,
      NOT_ALLOWED,
    );
}

function checkPropertySizes(strict: StrictMode, path: string, message: ServiceBusMessage): void {
  for (const [name, value] of message.applicationProperties) {
    const bytes = value.type === 'string' ? Buffer.byteLength(value.value) : encodeValue(value).length;
    if (bytes > PROPERTY_BYTES_MAX)
      strict.hit(
        POINTS['servicebus-property-size'],
        path,
        `The property '${name.slice(0, 100)}' of a message to '${path}' has ${bytes} bytes, and Azure allows ${PROPERTY_BYTES_MAX}.`,
        TOO_LARGE,
      );
  }
}

/** For the messages of one transfer, which has `bytes`. */
export function checkSendStrictly(
  strict: StrictMode,
  entity: Entity,
  messages: readonly ServiceBusMessage[],
  bytes: number,
): void {
  for (const message of messages) checkMessageStrictly(strict, entity, message);
  if (messages.length < 2) return;
  const { path, settings } = entity;
  if (bytes > BATCH_BYTES_MAX)
    strict.hit(
      POINTS['servicebus-batch-size'],
      path,
      `A batch to '${path}' has ${bytes} bytes, and Azure allows ${BATCH_BYTES_MAX}. Send large messages one by one.`,
      TOO_LARGE,
    );
  if (!settings.enablePartitioning || !settings.requiresDuplicateDetection) return;
  if (new Set(messages.map((message) => partitionKeyOf(entity, message))).size > 1)
    strict.hit(
      POINTS['servicebus-partitioned-duplicates'],
      path,
      'Batching brokered messages with distinct SessionId, PartitionKey, or MessageId is not supported for an entity with ' +
        `partitioning and duplicate detection enabled. '${path}' is such an entity.`,
      NOT_ALLOWED,
    );
}

/** For the sends of a transaction so far, of which the last is new. Messages that go via another entity are not checked. */
export function checkTransactionStrictly(strict: StrictMode, sends: readonly Prepared[]): void {
  const { entity, via } = sends.at(-1) as Prepared;
  if (!entity.settings.enablePartitioning || via !== undefined) return;
  const messages = sends.flatMap((send) => (send.entity.key === entity.key ? send.messages : []));
  const keys = new Set(messages.map((message) => partitionKeyOf(entity, message)));
  if (keys.size > 1 || keys.has(undefined))
    strict.hit(
      POINTS['servicebus-partitioned-transaction'],
      entity.path,
      `The messages that a transaction sends to the partitioned entity '${entity.path}' must all have the same partition key or session id.`,
      NOT_ALLOWED,
    );
}
