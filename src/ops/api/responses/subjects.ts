import * as v from 'valibot';
import { choice, integer, list, object, text } from './fields.ts';

const OF_SUBJECT = {
  name: text(),
  channel: v.optional(text('The topic that the subject is named after, if it exists.')),
  part: v.optional(choice(['key', 'value'], "Which part of that topic's records it describes.")),
};

const OF_VERSION = {
  type: text('`AVRO`, `PROTOBUF` or `JSON`.'),
  version: integer(),
  id: integer('The id by which records name the schema.'),
};

export const Subject = object(
  {
    ...OF_SUBJECT,
    type: v.optional(OF_VERSION.type),
    version: v.optional(OF_VERSION.version),
    id: v.optional(OF_VERSION.id),
  },
  'A subject with its latest version. Of an external registry, the list has no `type`, `version` and `id`.',
);

export const SubjectPage = object({
  subjects: list(Subject, 'Sorted by name.'),
  total: integer('The number of subjects that match.'),
  externalUrl: v.optional(text('The address of the registry, unless it is the built-in one.')),
});

export const SubjectVersion = object({
  ...OF_SUBJECT,
  ...OF_VERSION,
  versions: list(integer(), 'All versions of the subject, in rising order.'),
  schema: text('JSON, or the text of a `.proto` file.'),
  references: list(object({ name: text(), subject: text(), version: integer() })),
});
