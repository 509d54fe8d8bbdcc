import type { Clock } from '../../../../base/clock.ts';
import type { MessageSelector } from '../../../../core/queue-types.ts';
import { decodeValue } from '../../../../transport/amqp10/types/decoder.ts';
import { encodeValue } from '../../../../transport/amqp10/types/encoder.ts';
import type { Fields } from '../../../../transport/amqp10/types/value.ts';
import { foreignParts } from '../../mapping/foreign-message.ts';
import { partsOf } from '../../mapping/message-origin.ts';
import { Presenter } from '../messages/delivered.ts';
import { readFilters } from './filters.ts';

/** No frame limits the properties that a filter sees. */
const FRAME_BYTES_MAX = 2 ** 31 - 1;

/** Writes a link's filters as a text, which can travel to the queue's leader. */
export function encodeSelector(queue: string, filters: Fields): string {
  return JSON.stringify([
    queue,
    Array.from(filters, ([name, value]) => [name, encodeValue(value).toString('base64')]),
  ]);
}

export function decodeSelector(source: string, clock: Clock): MessageSelector {
  const [queue, entries] = JSON.parse(source) as [string, [string, string][]];
  const filter = new Map(entries.map(([name, text]) => [name, decodeValue(Buffer.from(text, 'base64'))]));
  const { matches } = readFilters({ source: { filter } }, false);
  const presenter = new Presenter('classic');
  return ({ message }) => {
    const parts = partsOf(message) ?? foreignParts(message, queue, FRAME_BYTES_MAX);
    return matches?.(presenter.present({ ...parts, body: message.body }), clock.now()) ?? true;
  };
}
