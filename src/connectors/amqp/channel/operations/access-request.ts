import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';

/** access.request predates 0-9-1. It always succeeds, and tickets are never checked. */
export function accessRequest(channel: AmqpChannel, _args: MethodArgs<'access.request'>): void {
  channel.answer('access.request-ok', { ticket: 1 });
}
