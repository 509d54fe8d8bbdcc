/** Adds the annotations of a `modified` outcome to a stored message. */
import type { BrowsedMessage, Replacement } from '../../../../core/browse-types.ts';
import type { LeaseToken } from '../../../../core/queue-types.ts';
import { encodeMessage } from '../../../../transport/amqp10/message/build.ts';
import { readFields } from '../../../../transport/amqp10/message/read.ts';
import { as, of, type Fields } from '../../../../transport/amqp10/types/value.ts';
import { keptFields } from '../../../kit/resources/message-format.ts';
import { readable } from '../../mapping/edited-properties.ts';
import { fittingHeaders, foreignParts } from '../../mapping/foreign-message.ts';
import { foreignFields } from '../../mapping/message-format.ts';
import { encodeOrigin, partsOf, withSections } from '../../mapping/message-origin.ts';
import { encodeProperties } from '../../wire/properties.ts';
import { tableOf } from './field-values.ts';
import { isHeaderAnnotation } from './published.ts';
import { annotationsIn, withAnnotations } from './stored-sections.ts';

/**
 * The broker counts every return that changes a message, while `delivery-count` counts only failed deliveries. This stored annotation
 * has the difference, with the message's place, so that it does not apply in a dead-letter queue. Receivers never see it.
 */
export const UNFAILED_RETURNS = 'x-polymq-unfailed-returns';

type Place = Pick<LeaseToken, 'channel' | 'sequence'>;

export interface Modification {
  readonly annotations: Fields;
  readonly isUnfailedReturn: boolean;
}

export function unfailedReturns(annotations: Fields, { channel, sequence }: Place): number {
  const stored = annotations.get(UNFAILED_RETURNS);
  const [place, count] = (stored && as.items(stored)) ?? [];
  return as.text(place) === `${sequence} ${channel}` ? (as.integer(count) ?? 0) : 0;
}

/** Throws if the annotations or the headers would then not fit into a frame of `frameMax` bytes. */
export function modified(
  held: BrowsedMessage,
  queue: string,
  change: Modification,
  frameMax: number,
): Replacement {
  const { message, channel, sequence } = held;
  const parts = partsOf(message) ?? foreignParts(message, queue, frameMax);
  const properties = readable(parts.properties);
  const added = tableOf(new Map([...change.annotations].filter(([name]) => isHeaderAnnotation(name))));
  const headers = new Map([...(properties.headers ?? []), ...added]);
  let { sections } = parts;
  let isTooLarge = fittingHeaders(headers, frameMax).size < headers.size;
  if (sections !== undefined) {
    const before = annotationsIn(sections);
    const annotations = readFields(before.length === 0 ? undefined : before);
    const returns = unfailedReturns(annotations, held) + Number(change.isUnfailedReturn);
    for (const [name, value] of change.annotations) annotations.set(name, value);
    annotations.set(UNFAILED_RETURNS, of.list([of.string(`${sequence} ${channel}`), of.long(returns)]));
    const encoded = encodeMessage({ messageAnnotations: annotations });
    isTooLarge ||= encoded.length > frameMax;
    sections = withAnnotations(sections, encoded);
  }
  if (isTooLarge)
    throw new Error(
      `the message's annotations would exceed ${frameMax} bytes (CONNECTORS_AMQP_MAX_FRAME_SIZE)`,
    );
  return {
    ...keptFields(held),
    note: message.note,
    ...foreignFields(message, new Map()),
    origin: withSections(
      encodeOrigin(parts.route, encodeProperties({ ...properties, headers }), parts.bcc),
      sections,
    ),
  };
}
