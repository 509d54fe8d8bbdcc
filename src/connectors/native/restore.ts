import { channelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import type { OutgoingMessage } from '../../core/message.js';
import { ANONYMOUS } from '../kit/access/identity.js';
import { attributeTags } from '../kit/portable/message.js';
import type { AdminMessage, PublishRequest } from '../kit/resources/resources.js';

/** The fields of a message that is sent through the admin API. A saved one gets its id, metadata and policy back. */
export function outgoingOf(
  { resource: { channel, usesLog }, client, senderId }: PublishRequest,
  { body, attributes, properties: { metadata }, delayMs, saved, fields: given }: AdminMessage,
): OutgoingMessage {
  const properties = { ...saved?.properties, ...given };
  const { maxReceiveQueue } = properties;
  const [expirationMs, maxReceiveCount] = ['expirationMs', 'maxReceiveCount'].map((name) => {
    const text = properties[name];
    if (text === undefined || /^\d{1,12}$/.test(text)) return text === undefined ? undefined : Number(text);
    throw new BrokerError('invalid-argument', `The property ${name} must be a whole number.`);
  });
  if (given?.['maxReceiveQueue'] !== undefined && maxReceiveCount === undefined)
    throw new BrokerError(
      'invalid-argument',
      'A dead-letter queue (maxReceiveQueue) needs a maximum receive count (maxReceiveCount).',
    );
  // A dead letter that returns to its dead-letter queue has no limit there.
  const hasLimit = maxReceiveCount !== undefined && (saved === undefined || maxReceiveQueue !== channel);
  const policy = {
    ...(delayMs !== undefined && { delayMs }),
    ...(expirationMs !== undefined && { expirationMs }),
    ...(hasLimit && { maxReceiveCount }),
    ...(hasLimit && maxReceiveQueue !== undefined && { maxReceiveQueue: channelName(maxReceiveQueue) }),
  };
  return {
    channel,
    id: saved?.protocol === 'native' ? saved.messageId : undefined,
    // A client that has identified itself cannot send under another's name.
    clientId: (client.clientId === ANONYMOUS ? properties['clientId'] : undefined) ?? senderId,
    body,
    tags: attributeTags(attributes),
    metadata: metadata ?? properties['metadata'],
    policy: usesLog ? undefined : policy,
  };
}
