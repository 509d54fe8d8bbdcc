/** Reads from a link's attach what it subscribes to. */
import { createHash } from 'node:crypto';
import type { AttachRequest } from '../../../transport/amqp10/dialect.js';
import { AmqpError, CONDITIONS } from '../../../transport/amqp10/types/errors.js';
import { as } from '../../../transport/amqp10/types/value.js';
import { EventsStoreType, type Subscribe } from '../wire/messages.js';

const START = 'x-opt-kubemq-start';

export function groupOf({ properties }: AttachRequest): string {
  const group = as.text(properties.get('x-opt-kubemq-group')) ?? '';
  if (/^[^\p{Cc}]{0,255}$/u.test(group)) return group;
  throw new AmqpError(
    CONDITIONS.invalidField,
    'x-opt-kubemq-group must have at most 255 characters, and no control characters',
  );
}

/** The name of a durable subscription's position, which the same container and link find again. */
export function durableName(containerId: string, linkName: string): string {
  const readable = (name: string): string => name.slice(0, 40).replaceAll(/[^\w-]/g, '_');
  const digest = createHash('sha256')
    .update(JSON.stringify([containerId, linkName]))
    .digest('hex');
  return `${readable(containerId)}_${readable(linkName)}_${digest.slice(0, 16)}`;
}

export function startOf({
  properties,
}: AttachRequest): Pick<Subscribe, 'eventsStoreType' | 'eventsStoreValue'> {
  const start = as.text(properties.get(START)) ?? '';
  const at = (eventsStoreType: number, value = 0): ReturnType<typeof startOf> => ({
    eventsStoreType,
    eventsStoreValue: BigInt(value),
  });
  if (start === '' || start === 'new-only') return at(EventsStoreType.startNewOnly);
  if (start === 'first') return at(EventsStoreType.startFromFirst);
  if (start === 'last') return at(EventsStoreType.startFromLast);
  const [, kind, given = ''] = /^(sequence|time|time-delta):(.*)$/.exec(start) ?? [];
  const number = /^\d{1,15}$/.test(given) ? Number(given) : undefined;
  if (kind === 'sequence' && number !== undefined)
    return at(EventsStoreType.startAtSequence, Math.max(number, 1));
  if (kind === 'time-delta' && number !== undefined)
    return number === 0 ? at(EventsStoreType.startNewOnly) : at(EventsStoreType.startAtTimeDelta, number);
  const unixMs =
    number === undefined ? (/^\d{4}-\d\d-\d\dT/i.test(given) ? Date.parse(given) : NaN) : number * 1000;
  // The native API takes a time before 1973 for seconds, and no event is that old.
  if (kind === 'time' && unixMs < 1e11) return at(EventsStoreType.startFromFirst);
  if (kind === 'time' && unixMs < 1e14) return at(EventsStoreType.startAtTime, unixMs);
  throw new AmqpError(
    CONDITIONS.invalidField,
    `${START} '${start}' is not first, last, new-only, sequence:n, time:t or time-delta:s`,
  );
}
