import { rulesOf } from '../../rabbitmq-versions.ts';
import type { MethodArgs } from '../../wire/methods.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';

/** basic.qos: `global` sets the prefetch all consumers of the channel share; else that of consumers started from now on. */
export function basicQos(channel: AmqpChannel, args: MethodArgs<'basic.qos'>): void {
  if (args.prefetchSize !== 0) throw new ReplyError(540, `prefetch_size!=0 (${args.prefetchSize})`);
  const { globalPrefetch } = rulesOf(channel.host.config);
  if (args.global && globalPrefetch !== 'per-consumer') channel.credit.setSharedPrefetch(args.prefetchCount);
  else {
    channel.prefetch = args.prefetchCount;
    if (globalPrefetch === 'until-replaced') channel.credit.setSharedPrefetch(0);
  }
  channel.answer('basic.qos-ok', {});
}
