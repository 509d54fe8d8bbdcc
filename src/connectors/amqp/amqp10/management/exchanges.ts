import { as } from '../../../../transport/amqp10/types/value.ts';
import { ReplyError } from '../../wire/reply.ts';
import {
  argumentsIn,
  bodyFields,
  checkedName,
  nameIn,
  NO_CONTENT,
  refuseReserved,
  StatusError,
  type Answer,
  type Request,
} from './request.ts';

export async function putExchange(request: Request): Promise<Answer> {
  const types = {
    type: 'string',
    durable: 'boolean',
    auto_delete: 'boolean',
    internal: 'boolean',
    arguments: 'map',
  } as const;
  const fields = bodyFields(request, 'exchange property', types);
  const name = nameIn(request.segment);
  if (!request.connection.session.vhost.exchanges.has(name)) refuseReserved(request, 'exchange', name);
  await request.channel
    .call('exchange.declare', {
      ticket: 0,
      exchange: name,
      type: checkedName(as.text(fields.get('type')) ?? 'direct'),
      passive: false,
      durable: as.boolean(fields.get('durable')) ?? true,
      autoDelete: as.boolean(fields.get('auto_delete')) ?? false,
      internal: as.boolean(fields.get('internal')) ?? false,
      nowait: false,
      arguments: argumentsIn(fields),
    })
    .catch((caught: unknown) => {
      const isDifferent = caught instanceof ReplyError && caught.reason === 'inequivalent-argument';
      throw isDifferent ? new StatusError(409, caught.message) : caught;
    });
  return NO_CONTENT;
}

export async function deleteExchange(request: Request): Promise<Answer> {
  const exchange = nameIn(request.segment);
  refuseReserved(request, 'exchange', exchange);
  await request.channel.call('exchange.delete', { ticket: 0, exchange, ifUnused: false, nowait: false });
  return NO_CONTENT;
}
