import type { OutgoingLink, Terminus } from '../../../../transport/amqp10/dialect.js';
import { AmqpError, CONDITIONS } from '../../../../transport/amqp10/types/errors.js';
import type { TranslatedChannel } from '../../translated/channel.js';
import type { TranslatedConnection } from '../../translated/connection.js';
import type { Queue } from '../../model/types.js';
import { notFound } from '../errors.js';
import {
  addressOf,
  bind,
  declareForLink,
  declareNamed,
  dynamicTerminus,
  requireTemporary,
  TEMPORARY_QUEUE,
} from './nodes.js';
import { addRecheck } from './rechecks.js';
import { LINK_RIGHTS } from '../rights.js';

/** Finds or declares the queue that a link reads, and gives the source for the answer. A private queue holds only this link's copies. */
export async function resolveSource(
  connection: TranslatedConnection,
  channel: TranslatedChannel,
  link: OutgoingLink,
): Promise<{ readonly queue: Queue; readonly source: Terminus; readonly isPrivate: boolean }> {
  const { session, context } = connection;
  const { vhost } = session;
  let source = link.request.source ?? {};
  let name: string;
  let isPrivate = false;
  if (source.dynamic === true) {
    requireTemporary(source);
    name = await declareForLink(channel, link, context.supervise);
    source = { ...dynamicTerminus(name, TEMPORARY_QUEUE), distributionMode: 'move' };
  } else {
    const address = addressOf(context, source);
    if (
      address.queue === undefined &&
      (address.exchange === '' || source.address?.startsWith('/exchanges/') === true)
    )
      throw new AmqpError(
        CONDITIONS.invalidField,
        `Attach refused: '${source.address ?? ''}' is not a source. Use /queues/{queue}`,
      );
    await declareNamed(channel, address, source);
    name = address.queue ?? (await declareForLink(channel, link, context.supervise));
    isPrivate = address.queue === undefined;
    if (address.queue === undefined) await bind(channel, name, address);
  }
  LINK_RIGHTS.receiver.needs(session, name);
  addRecheck(connection, link, () => LINK_RIGHTS.receiver.needs(session, name));
  const queue = vhost.queues.get(name);
  if (queue === undefined) throw notFound('queue', name, vhost.name);
  // A browser would take the messages that it only wants to look at.
  if (source.distributionMode === 'copy' && queue.type !== 'stream')
    throw new AmqpError(
      CONDITIONS.notImplemented,
      `Queue '${name}' cannot be browsed. Only a stream keeps what is read`,
    );
  return { queue, source, isPrivate };
}
