import * as v from 'valibot';

export const text = (description: string) => v.pipe(v.string(), v.minLength(1), v.description(description));

export const optionalText = (description: string) => v.optional(text(description));

export const flag = (description: string) => v.optional(v.pipe(v.boolean(), v.description(description)));

export const whole = (min: number, max: number, description: string) =>
  v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max), v.description(description));

export const texts = (description: string) =>
  v.optional(v.pipe(v.record(v.string(), v.string()), v.description(description)));

/** A text that becomes a segment of a URL's path, where `.` and `..` would lead to another route. */
export const segment = (description: string) =>
  v.pipe(v.string(), v.regex(/[^.]|\.{3}/, 'must not be empty, "." or ".."'), v.description(description));

export const maxItems = (fallback: number, max: number) =>
  v.optional(whole(1, max, 'The most items to return.'), fallback);

export const offset = v.optional(whole(0, 1_000_000_000, 'Skip this many items.'), 0);

export const queue = segment("The queue's `channel` from list_resources.");

export const kind = segment('The `kind` from list_resources or list_resource_kinds.');

export const resource = {
  kind,
  name: segment("The resource's `id`, or its `name` if no other of its kind has it."),
};

/** The conditions of a search in a queue. */
export const filter = {
  text: optionalText('The body, an attribute, a property or the id contains this text, in any case.'),
  fields: texts('The JSON body has these values, by paths such as order.items.0.sku.'),
  attributes: texts('The message has these attributes or headers.'),
};

/** One message, and the resource that it is sent to. */
export const outgoing = {
  ...resource,
  body: v.string(),
  bodyEncoding: v.optional(v.picklist(['text', 'base64'])),
  attributes: texts('Attributes or headers.'),
  properties: texts("The protocol's own fields, such as a record's key and partition."),
  groupId: optionalText('The message group or ordering key.'),
  deduplicationId: optionalText('For a resource that drops duplicates.'),
  routingKey: v.optional(v.pipe(v.string(), v.description('For an exchange.'))),
};
