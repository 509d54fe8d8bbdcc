// Takes a bounded batch of messages from RabbitMQ. No consumer outlives its batch, because RabbitMQ cannot pause one.
import type { Channel, Message } from 'amqplib';
import { messageOf } from '../../shovels/raw-properties.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import type { TakenMessage } from '../steps.ts';

interface Wanted {
  readonly queue: string;
  readonly most: number;
  /** It stops waiting when it has this many. Default: `most`. */
  readonly enough?: number;
  readonly arguments?: object;
}

export async function consumeBatch(
  channel: Channel,
  { queue, most, enough = most, ...options }: Wanted,
): Promise<Message[]> {
  const taken: Message[] = [];
  let finish = (): void => undefined;
  const finished = new Promise<void>((resolve) => (finish = resolve));
  await channel.prefetch(most);
  const receive = (message: Message | null): void => {
    if (message === null || taken.push(message) >= enough) finish();
  };
  const { consumerTag } = await channel.consume(queue, receive, options);
  let seen = 0;
  const silence = setInterval(() => {
    if (taken.length === seen) finish();
    seen = taken.length;
  }, MIGRATION_LIMITS.deliveryMs);
  await finished;
  clearInterval(silence);
  // If RabbitMQ has crashed, these may be the only copies.
  await channel.cancel(consumerTag).catch((caught: unknown) => {
    if (taken.length === 0) throw caught;
  });
  return taken;
}

/** For an auto-delete queue, which the end of a consumer would delete with its backlog. */
export async function getBatch(channel: Channel, { queue, most }: Wanted): Promise<Message[]> {
  const taken: Message[] = [];
  while (taken.length < most) {
    const message = await channel.get(queue);
    if (message === false) break;
    taken.push(message);
  }
  return taken;
}

/** Batches begin with one message and double, as long as messages like the last ones would fit into one request. */
export function nextBatchSize(size: number, taken: readonly Message[]): number {
  const fitting = Math.floor(MIGRATION_LIMITS.batchBytes / Math.max(1, ...taken.map(bytesOf)));
  return Math.max(1, Math.min(Math.max(size, 2 * taken.length), fitting, MIGRATION_LIMITS.batch));
}

/** Splits messages into the lists for one request each. */
export function inRequests(messages: readonly Message[]): readonly (readonly Message[])[] {
  const requests: Message[][] = [];
  let bytes = Infinity;
  for (const message of messages) {
    bytes += bytesOf(message);
    if (bytes > MIGRATION_LIMITS.batchBytes) {
      requests.push([]);
      bytes = bytesOf(message);
    }
    requests.at(-1)?.push(message);
  }
  return requests;
}

export function encodeMessage(message: Message): TakenMessage {
  const { properties, body, ...route } = messageOf(message);
  const { redelivered } = message.fields;
  return { ...route, redelivered, properties: properties.toString('base64'), body: body.toString('base64') };
}

function bytesOf(message: Message): number {
  return message.content.length + messageOf(message).properties.length;
}
