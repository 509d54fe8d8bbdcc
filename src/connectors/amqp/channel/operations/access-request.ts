import type { MethodArgs } from '../../wire/methods.js';
import type { AmqpChannel } from '../amqp-channel.js';

/** access.request predates 0-9-1. It always succeeds, and tickets are never checked. */
export function accessRequest(channel: AmqpChannel, _args: MethodArgs<'access.request'>): void {
  channel.answer('access.request-ok', { ticket: 1 });
}
