import type { BrokerView } from '../../../../core/broker-api.ts';
import { ageMs, initialOffsetOf, longOf } from '../../mapping/queue-arguments.ts';
import type { Queue } from '../../model/types.ts';
import { type FieldTable, type FieldValue, decodeString } from '../../wire/field-table.ts';
import { ReplyError } from '../../wire/reply.ts';

/**
 * The sequence at which a stream consumer starts, from its `x-stream-offset`: `first`, `last`,
 * `next` (the default), an offset, a timestamp, or an interval before now such as `1h`. The stream's
 * initial offset has the sequence 1. Throws 406 for any other value.
 */
export function streamSequence<T>(
  parts: {
    readonly broker: BrokerView;
    readonly now: number;
    readonly vhost: string;
    readonly sequenceAt: (time: number) => T;
  },
  queue: Queue,
  args: FieldTable,
): number | T {
  const { broker, now, sequenceAt } = parts;
  const { channel } = queue;
  const field = args.get('x-stream-offset');
  const last = broker.logStats(channel)?.lastSequence ?? 0;
  if (field === undefined) return last + 1;
  if (field.tag === 'T') return sequenceAt(Number(field.value) * 1000);
  const offset = longOf(field);
  if (offset !== undefined) return Math.max(Number(offset - initialOffsetOf(queue.arguments)), 0) + 1;
  const text = decodeString(field);
  switch (text) {
    case 'first':
      return 1;
    case 'last':
      return Math.max(last, 1);
    case 'next':
      return last + 1;
    default: {
      const back = text === undefined ? undefined : ageMs(text);
      if (back === undefined) throw badOffset(field, queue, parts.vhost);
      return sequenceAt(now - back);
    }
  }
}

function badOffset(field: FieldValue, queue: Queue, vhost: string): ReplyError {
  const shown = field.tag === 'S' ? `"${Buffer.from(field.value).toString('utf8')}"` : field.tag;
  return new ReplyError(
    406,
    `invalid arg 'x-stream-offset' for queue '${queue.name}' in vhost '${vhost}': ${shown} is not one of first, last, next, an offset, a timestamp or an interval`,
  );
}
