import { keptBySender, type OutgoingMessage } from '../../../../core/message.ts';
import {
  countOf,
  deathsOf,
  lastQueueOf,
  readDeathField,
  type DeathEntry,
} from '../../mapping/death-headers.ts';
import { readable } from '../../mapping/edited-properties.ts';
import { encodeOrigin, encodeRoute } from '../../mapping/message-origin.ts';
import { DURATION_MS_MAX } from '../../mapping/publish-properties.ts';
import type { QueueChannelMapping } from '../../mapping/queue-channel.ts';
import { withPlainValue } from '../../mapping/value-bodies.ts';
import type { Queue } from '../../model/types.ts';
import { EMPTY_TABLE } from '../../wire/field-table.ts';
import { scanProperties } from '../../wire/property-scan.ts';
import { takeHeader } from '../broker-headers.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import type { TakenMessage } from '../steps.ts';

export interface Place {
  readonly mapping: QueueChannelMapping;
  readonly vhost: string;
  readonly queue: Queue;
  readonly clientId: string;
  /** How often the queue delivers a message, if it has a limit. */
  readonly deliveriesMax: number | undefined;
}

/** The message has been routed and delayed already, so `CC` and `x-delay` are only headers. It is synced even if it is transient. */
export function queueMessage(
  taken: TakenMessage,
  { mapping, vhost, queue, clientId, deliveriesMax }: Place,
): OutgoingMessage {
  const given = Buffer.from(taken.properties, 'base64');
  const { value, rest } =
    queue.type === 'quorum'
      ? takeHeader(takeHeader(given, 'x-acquired-count').rest, 'x-delivery-count')
      : { value: 1, rest: given };
  const { expiration = '', priority } = scanProperties(rest, 0, rest.length);
  const deaths = rest.includes('x-death') ? deathsOf(readable(rest).headers ?? EMPTY_TABLE) : [];
  const diedIn = lastQueueOf(deaths);
  // On a first delivery, the header is one that a client has published.
  const shown = taken.redelivered ? Math.trunc(value || 0) : 0;
  // Until a dead letter has come back once, RabbitMQ shows its rejections in other queues as its count, but does not hold them against it.
  const counted = shown <= rejectionsIn(deaths) ? Math.min(shown, 1) : shown;
  const last = (deliveriesMax ?? Infinity) - 1;
  const deliveries = taken.isLastDelivery === true ? (deliveriesMax ?? 1) - 1 : Math.min(counted, last);
  return {
    ...contentOf(taken, rest),
    channel: queue.channel,
    clientId,
    priority,
    policy: /^\+?\d+$/.test(expiration)
      ? { expirationMs: Math.min(Number(expiration), DURATION_MS_MAX) }
      : undefined,
    provenance: keptBySender(undefined),
    past: {
      deliveries: Math.min(Math.max(deliveries, 0), MIGRATION_LIMITS.deliveries),
      reRoutedFrom: diedIn === undefined ? '' : mapping.ruleChannel(vhost, diedIn.slice(0, 255)),
    },
  };
}

function rejectionsIn(deaths: readonly DeathEntry[]): number {
  return deaths.reduce(
    (sum, one) => sum + (readDeathField(one, 'reason') === 'rejected' ? countOf(one) : 0),
    0,
  );
}

export function contentOf(taken: TakenMessage, properties: Buffer): Pick<OutgoingMessage, 'body' | 'origin'> {
  const plain = withPlainValue({ properties, body: Buffer.from(taken.body, 'base64') });
  return {
    body: plain.body,
    origin: encodeOrigin(encodeRoute(taken.exchange, taken.routingKey), plain.properties),
  };
}
