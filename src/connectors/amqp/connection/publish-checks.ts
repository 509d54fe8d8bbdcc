import { channelOf } from '../access/connector-access.js';
import type { ChannelHost } from '../channel/host.js';
import { RABBITMQ_4_DEFAULTS } from '../config.js';
import { AMQP_POINTS } from '../strict-points.js';
import type { PublishMethod } from '../wire/command-reader.js';
import { ReplyError } from '../wire/reply.js';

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

/** Reports a body that is within `CONNECTORS_AMQP_MAX_MESSAGE_SIZE`, but too large for RabbitMQ 4. */
export function noteBodySize(host: Host, publish: PublishMethod, bytes: number): void {
  const { maxMessageSize } = RABBITMQ_4_DEFAULTS;
  if (bytes <= maxMessageSize) return;
  const problem = `A message has ${bytes} bytes, and RabbitMQ 4 allows ${maxMessageSize} by default.`;
  host.strict?.allowed(AMQP_POINTS['rabbitmq-message-size'], targetOf(host, publish), problem);
}

function targetOf({ topology, vhost }: Host, { args }: PublishMethod): string {
  return channelOf(topology.mapping, vhost.name, args.exchange || args.routingKey);
}
