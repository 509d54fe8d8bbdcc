// Reads the messages of a catch queue, which are dead letters of their own queue.
import type { Message } from 'amqplib';
import { deathsOf, readDeathField, type DeathEntry } from '../../mapping/death-headers.ts';
import { readable } from '../../mapping/edited-properties.ts';
import { messageOf } from '../../shovels/raw-properties.ts';
import { EMPTY_TABLE, stringField, type FieldTable } from '../../wire/field-table.ts';
import { encodeProperties } from '../../wire/properties.ts';
import type { TakenMessage } from '../steps.ts';
import { encodeMessage } from './batches.ts';

/** Whether a caught message was rejected, has expired or has overflowed, so that RabbitMQ would have dropped it anyway. */
export function isDiscarded(message: Message): boolean {
  const [death] = deathsOf(readable(messageOf(message).properties).headers ?? EMPTY_TABLE);
  return death !== undefined && readDeathField(death, 'reason') !== 'delivery_limit';
}

/** A caught message as it was in its own queue. */
export function encodeCaught(message: Message): TakenMessage {
  const taken = { ...encodeMessage(message), isLastDelivery: true };
  const { headers = EMPTY_TABLE, ...properties } = readable(messageOf(message).properties);
  const [death, ...earlier] = deathsOf(headers);
  if (death === undefined) return taken;
  const keys = death.value.get('routing-keys');
  const [key, ...copies] = keys?.tag === 'A' ? keys.value : [];
  const restored = new Map(withDeaths(headers, earlier));
  if (copies.length > 0) restored.set('CC', { tag: 'A', value: copies });
  const expiration = readDeathField(death, 'original-expiration');
  return {
    ...taken,
    exchange: readDeathField(death, 'exchange') ?? '',
    routingKey: key?.tag === 'S' ? Buffer.from(key.value).toString() : '',
    properties: encodeProperties({
      ...properties,
      headers: restored,
      ...(expiration !== undefined && { expiration }),
    }).toString('base64'),
  };
}

function withDeaths(headers: FieldTable, deaths: readonly DeathEntry[]): FieldTable {
  const [last] = deaths;
  if (last === undefined)
    return new Map([...headers].filter(([name]) => !/^x-(death$|(first|last)-death-)/.test(name)));
  const changed = new Map(headers).set('x-death', { tag: 'A', value: deaths });
  for (const key of ['exchange', 'queue', 'reason'])
    changed.set(`x-last-death-${key}`, stringField(readDeathField(last, key) ?? ''));
  return changed;
}
