import type { Translator } from '../../../core/message.ts';
import { readFields } from '../../../transport/amqp10/message/read.ts';
import { ORIGIN_PROTOCOL, readOrigin } from './origin.ts';
import { formatValue } from './text.ts';

/** Other protocols see the application properties as tags. */
const translate: Translator = (origin) => {
  const fields = readFields(readOrigin(origin).sections.applicationProperties);
  return { tags: new Map(Array.from(fields, ([name, value]) => [name, formatValue(value)])) };
};

export const TRANSLATORS = { [ORIGIN_PROTOCOL]: translate };
