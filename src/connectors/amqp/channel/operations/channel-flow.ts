import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { ReplyError } from '../../wire/reply.ts';
import { AMQP_POINTS } from '../../strict-points.ts';

/** channel.flow: pauses or resumes deliveries to this channel's consumers. */
export function channelFlow(channel: AmqpChannel, args: MethodArgs<'channel.flow'>): void {
  const { strict, identity } = channel.host;
  if (!args.active)
    strict?.hit(
      AMQP_POINTS['rabbitmq-channel-flow'],
      `the connections of user '${identity.user}'`,
      'A client pauses deliveries with channel.flow, which RabbitMQ does not implement.',
      (_, label) => new ReplyError(540, `active=false${label}`, { setting: 'STRICT_ENABLE' }),
    );
  channel.credit.setFlow(args.active);
  channel.answer('channel.flow-ok', { active: args.active });
}
