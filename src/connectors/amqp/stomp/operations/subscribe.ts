import { EMPTY_TABLE } from '../../wire/field-table.ts';
import { destinationOf } from '../destination.ts';
import { invalidHeader, StompError } from '../errors.ts';
import { wholeHeader } from '../header-values.ts';
import { consumerArguments, declarationOf, ignoredHeaders, subscriptionQueue } from '../queue-headers.ts';
import { ACK_MODES, subscriptionName } from '../subscription.ts';
import type { StompSession } from '../session.ts';
import type { Frame } from '../wire/frame.ts';

const PREFETCH_MAX = 65_535;

/** SUBSCRIBE consumes a queue. For a topic or an exchange, that is a queue of the subscription's own. */
export async function subscribe(session: StompSession, frame: Frame): Promise<void> {
  const { headers } = frame;
  const destination = destinationOf(frame, session.topicExchange);
  const { kind, exchange, key } = destination;
  const name = subscriptionName(frame);
  const mode = ACK_MODES.find((one) => one === (headers.get('ack') ?? 'auto'));
  if (mode === undefined) throw invalidHeader('ack', `be one of ${ACK_MODES.join(', ')}`);
  if (session.subscriptions.has(name.tag)) {
    const detail = `A subscription identified by '${name.tag}' already exists.`;
    throw new StompError('Duplicated subscription identifier', detail, true);
  }
  const prefetch = wholeHeader(headers, 'prefetch-count', PREFETCH_MAX);
  const table = consumerArguments(headers);
  const { ids, vhost, topology } = session.channel.model.host;
  topology.ignored.check('subscription header of STOMP', ignoredHeaders(headers), {
    vhost: vhost.name,
    destination: key,
  });
  if (kind === 'queue' || kind === 'existing-queue') {
    if (kind === 'queue' && !session.isDeclared(key))
      await session.declare(declarationOf(key, kind, headers));
    await session.consume({ name, mode, queue: key, kind }, prefetch, table);
    return;
  }
  const queue = subscriptionQueue(destination, headers, () => ids.bytes(16));
  const isNew = !vhost.queues.has(queue);
  await session.declare(declarationOf(queue, kind, headers));
  try {
    const binding = { ticket: 0, queue, exchange, routingKey: key, nowait: false, arguments: EMPTY_TABLE };
    await session.channel.call('queue.bind', binding);
    await session.consume({ name, mode, queue, kind }, prefetch, table);
  } catch (caught) {
    // The client is told why the subscription failed, even if the queue cannot be deleted either.
    if (isNew) await session.deleteQueue(queue).catch(() => undefined);
    throw caught;
  }
}
