import { ownedCopy } from '../../../base/memory/owned-bytes.ts';
import type { Origin } from '../../../core/message.ts';
import type {
  DeadLetter,
  DeadLetterCopy,
  DeadLetterRouter,
  IsGone,
} from '../../../core/dead-letter-types.ts';
import {
  type Death,
  type DeathEntry,
  DEATH_REASONS,
  deathHeaders,
  deathsOf,
  isCycle,
  lastQueueOf,
  withDeath,
} from '../mapping/death-headers.ts';
import { foreignParts } from '../mapping/foreign-message.ts';
import type { MessageParts } from '../mapping/message-origin.ts';
import { decodeRoute, encodeOrigin, encodeRoute, partsOf, withSections } from '../mapping/message-origin.ts';
import type { DeadLetterRoute } from '../mapping/queue-arguments.ts';
import { type FieldTable, EMPTY_TABLE } from '../wire/field-table.ts';
import { encodeProperties, readableProperties } from '../wire/properties.ts';
import type { DeliveredContent } from './direct-replies.ts';
import type { Topology } from './topology.ts';
import type { Queue } from '../model/types.ts';
import type { Vhost } from './vhost.ts';

/**
 * The smallest frame size of any client. The headers of another protocol's dead letter are trimmed
 * to fit in it.
 */
const FOREIGN_FRAME_BYTES = 4096;

/** Returns the function that delivers a dead letter to the direct reply-to consumers that these keys name. Undefined if there are none. */
export type ToRequesters = (
  vhost: Vhost,
  keys: readonly string[],
) => ((content: DeliveredContent) => void) | undefined;

/**
 * Routes dead letters of AMQP queues through their dead-letter exchange, as RabbitMQ does: by the queue's dead-letter key, or
 * by the message's own keys, with the trail of deaths in the headers and without its expiration.
 */
export function deadLetterRouter(topology: Topology, toRequesters: ToRequesters): DeadLetterRouter {
  const router: DeadLetterRouter = (rest, deadLetter, isGone) => {
    const route = JSON.parse(rest) as DeadLetterRoute;
    const parts =
      partsOf(deadLetter.message) ?? foreignParts(deadLetter.message, route.queue, FOREIGN_FRAME_BYTES);
    const { queues, origin, priority } = routed(topology, { route, isGone, toRequesters }, deadLetter, parts);
    return queues.map((queue) => ({
      ...targetOf(queue),
      priority,
      originBytes: origin.bytes,
      originProtocol: origin.protocol,
    }));
  };
  // The copy has the dead-letter exchange, its keys and the latest death already.
  const again: DeadLetterRouter['again'] = (rest, copy, isGone) => {
    const { vhost, exchange } = JSON.parse(rest) as DeadLetterRoute;
    const parts = partsOf(copy);
    if (parts === undefined) return [];
    const properties = readableProperties(parts.properties);
    const headers = properties.headers ?? EMPTY_TABLE;
    const keys = [decodeRoute(parts.route).routingKey, ...keysOf(headers), ...(parts.bcc ?? [])];
    const queues = topology.vhosts.known(vhost)?.routeByName(
      exchange,
      keys,
      () => properties,
      (queue) => isGone(targetOf(queue)),
    );
    return queues?.filter(({ name }) => !isCycle(deathsOf(headers), name)).map(targetOf) ?? [];
  };
  return Object.assign(router, { again });
}

function targetOf({ type, channel }: Queue): DeadLetterCopy {
  return { channel, toLog: type === 'stream' };
}

interface Routed {
  readonly queues: readonly Queue[];
  readonly origin: Origin;
  readonly priority?: number | undefined;
}

interface Routing {
  readonly route: DeadLetterRoute;
  readonly isGone: IsGone | undefined;
  readonly toRequesters: ToRequesters;
}

const NO_ORIGIN: Origin = { protocol: '', bytes: new Uint8Array(0) };

function routed(
  topology: Topology,
  { route, isGone, toRequesters }: Routing,
  deadLetter: DeadLetter,
  parts: MessageParts,
): Routed {
  const vhost = topology.vhosts.known(route.vhost);
  if (vhost === undefined) return { queues: [], origin: NO_ORIGIN };
  const properties = readableProperties(parts.properties);
  const headers = properties.headers ?? EMPTY_TABLE;
  const original = decodeRoute(parts.route);
  const ownKeys = [original.routingKey, ...keysOf(headers)];
  const death: Death = {
    queue: route.queue,
    reason: DEATH_REASONS[deadLetter.reason],
    exchange: original.exchange,
    routingKeys: ownKeys,
    time: deadLetter.now,
    originalExpiration: properties.expiration,
  };
  const deaths = withDeath(historyOf(vhost, deadLetter, headers), death);
  const newHeaders = deathHeaders(headers, death, deaths, route.routingKey === undefined);
  // BCC keys are used for routing again, but appear neither in deliveries nor in `x-death`.
  const keys = route.routingKey === undefined ? [...ownKeys, ...(parts.bcc ?? [])] : [route.routingKey];
  const head = {
    route: encodeRoute(route.exchange, keys[0] ?? ''),
    properties: encodeProperties({ ...properties, headers: newHeaders, expiration: undefined }),
  };
  const origin = encodeOrigin(
    head.route,
    head.properties,
    route.routingKey === undefined ? parts.bcc : undefined,
  );
  const reply = route.exchange === '' ? toRequesters(vhost, keys) : undefined;
  if (reply !== undefined)
    deadLetter.whenSent(() => {
      // The stored bytes may be overwritten before the socket has taken them.
      reply({ ...head, body: ownedCopy(deadLetter.message.body), sections: parts.sections });
    });
  const queues = vhost
    .routeByName(
      route.exchange,
      keys,
      () => ({ ...properties, headers: newHeaders }),
      isGone && ((queue) => isGone(targetOf(queue))),
    )
    .filter((queue) => deadLetter.reason === 'rejected' || !isCycle(deaths, queue.name));
  return { queues, origin: withSections(origin, parts.sections), priority: properties.priority };
}

/**
 * The earlier deaths of a message. As in RabbitMQ 4, its `x-death` header counts only when the broker wrote it on the way to this queue.
 * A message that a client publishes, or an operator moves, starts a new history.
 */
function historyOf(vhost: Vhost, { reRoutedFrom }: DeadLetter, headers: FieldTable): readonly DeathEntry[] {
  if (reRoutedFrom === '') return [];
  const deaths = deathsOf(headers);
  const previous = vhost.queues.get(lastQueueOf(deaths) ?? '');
  return previous === undefined || previous.channel === reRoutedFrom ? deaths : [];
}

function keysOf(headers: FieldTable): readonly string[] {
  const field = headers.get('CC');
  if (field?.tag !== 'A') return [];
  return field.value.flatMap((item) => (item.tag === 'S' ? [Buffer.from(item.value).toString('utf8')] : []));
}
