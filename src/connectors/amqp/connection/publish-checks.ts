import { channelOf } from '../access/connector-access.js';
import type { ChannelHost } from '../channel/host.js';
import { RABBITMQ_4_DEFAULTS } from '../config.js';
import { AMQP_POINTS } from '../strict-points.js';
import type { PublishMethod } from '../wire/command-reader.js';
import { ReplyError } from '../wire/reply.js';
import { DEFAULT_CORE_LIMITS } from '../../../core/core-context.js';
import type { Origin } from '../../../core/message.js';

type Host = Pick<ChannelHost, 'access' | 'identity' | 'strict' | 'topology' | 'vhost'>;

/** Throws 406 if the `user_id` property names another user. */
export function checkUserId(host: Host, publish: PublishMethod, userId: string): void {
  const { user, tags } = host.identity;
  if (userId === user || (host.access.enforced && tags.includes('impersonator'))) return;
  const refusal = (): ReplyError =>
    new ReplyError(406, `user_id property set to '${userId}' but authenticated user was '${user}'`);
  if (host.access.enforced) throw refusal();
  const problem = `User '${user}' publishes a message with the user-id '${userId}'.`;
  host.strict?.hit(AMQP_POINTS['rabbitmq-user-id'], targetOf(host, publish), problem, refusal);
}

/**
 * For a body that is within `CONNECTORS_AMQP_MAX_MESSAGE_SIZE`, but too large for RabbitMQ 4. Throws 406 if the store could never take
 * the message, because a nack would make the client send it again.
 */
export function checkLargeMessage(
  host: Host,
  publish: PublishMethod,
  bodyBytes: number,
  origin: Origin,
): void {
  const { messageBytesMax } = DEFAULT_CORE_LIMITS;
  const bytes = bodyBytes + origin.bytes.length;
  if (bytes > messageBytesMax)
    throw new ReplyError(
      406,
      `message size ${bytes}, with its properties, is larger than the store's max size ${messageBytesMax}`,
    );
  const problem = `A message has ${bodyBytes} bytes, and RabbitMQ 4 allows ${RABBITMQ_4_DEFAULTS.maxMessageSize} by default.`;
  host.strict?.allowed(AMQP_POINTS['rabbitmq-message-size'], targetOf(host, publish), problem);
}

function targetOf({ topology, vhost }: Host, { args }: PublishMethod): string {
  return channelOf(topology.mapping, vhost.name, args.exchange || args.routingKey);
}
