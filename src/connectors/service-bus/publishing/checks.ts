import type { ServiceBusConfig } from '../config.ts';
import { requireEnabled, type Entity } from '../entities/entity.ts';
import { ServiceBusError } from '../errors.ts';
import type { ServiceBusMessage } from '../messages/message.ts';

const ID_LENGTH_MAX = 128;
const PROPERTY_BYTES_MAX = 64 * 1024;
const LIMITED_IDS = ['messageId', 'sessionId', 'replyToSessionId', 'partitionKey'] as const;

export function messageBytesMax({ settings }: Entity, config: ServiceBusConfig): number {
  return (settings.maxMessageSizeInKilobytes || config.maxMessageKilobytes) * 1024;
}

/** Throws if the entity does not take these messages now. */
export function checkSend(
  entity: Entity,
  messages: readonly ServiceBusMessage[],
  config: ServiceBusConfig,
): void {
  const { kind, path } = entity;
  if (kind === 'subscription')
    throw new ServiceBusError(
      'amqp:not-allowed',
      `Cannot send to '${path}', which is a subscription. Send to its topic.`,
    );
  requireEnabled(entity, 'Send');
  checkMessages(entity, messages, config);
}

/** Throws if the entity would not take these messages, whatever its status. */
export function checkMessages(
  entity: Entity,
  messages: readonly ServiceBusMessage[],
  config: ServiceBusConfig,
): void {
  const { path, settings } = entity;
  const bytesMax = messageBytesMax(entity, config);
  for (const message of messages) {
    const { system, sizeBytes, propertyBytes } = message;
    if (sizeBytes > bytesMax)
      throw new ServiceBusError(
        'amqp:link:message-size-exceeded',
        `The message has ${sizeBytes} bytes, but '${path}' takes at most ${bytesMax} (maxMessageSizeInKilobytes).`,
      );
    if (propertyBytes > PROPERTY_BYTES_MAX)
      throw new ServiceBusError(
        'amqp:link:message-size-exceeded',
        `The message's properties have ${propertyBytes} bytes, but the limit is ${PROPERTY_BYTES_MAX}.`,
      );
    for (const name of LIMITED_IDS)
      if ((system[name]?.length ?? 0) > ID_LENGTH_MAX)
        throw new ServiceBusError(
          'com.microsoft:argument-out-of-range',
          `The message's ${name} is longer than ${ID_LENGTH_MAX} characters.`,
        );
    if (settings.requiresSession && system.sessionId === undefined)
      throw new ServiceBusError(
        'amqp:not-allowed',
        `The SessionId was not set on a message, and it cannot be sent to '${path}', which requires sessions.`,
      );
  }
}
