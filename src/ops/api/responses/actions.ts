import * as v from 'valibot';
import { boolean, choice, integer, list, MESSAGE_COUNTS, object, text } from './fields.ts';
import { ActionStatement } from './statement.ts';
import { PurgeResult, ResourceDetail } from './resources.ts';

const RESOURCE = {
  kind: text(),
  id: text(),
  type: text("The protocol's term, such as `SQS queue`."),
  name: text(),
};

export const ActionReport = object(
  {
    ...ActionStatement.entries,
    action: choice(['create', 'update', 'delete', 'purge']),
    resource: object(
      RESOURCE,
      'In the dry run of a creation, an id that the broker assigns is only an example.',
    ),
    outcome: choice(
      ['created', 'changed', 'unchanged', 'deleted', 'purged'],
      'Creating a resource that exists is `unchanged` or `changed`, unless the protocol refuses it.',
    ),
    losesMessages: boolean('It deletes messages, lets them expire sooner, or leaves them undeliverable.'),
    destroyed: object(
      {
        ...MESSAGE_COUNTS,
        deadLetters: integer('In the dead-letter queues that are part of a resource.'),
        records: integer('In logs.'),
        offsets: integer('The committed offsets of consumer groups, one for each partition.'),
      },
      'Of the resource and of those that go with it. A deletion counts them just before it acts.',
    ),
    kept: list(object({ count: integer(), reason: text() }), 'The messages that stay.'),
    changes: list(
      object({ field: text(), from: v.optional(v.unknown()), to: v.optional(v.unknown()) }),
      'The fields that get another value. An absent value is not set.',
    ),
    removed: list(object(RESOURCE), 'The first 100 resources that go with it and that the caller may see.'),
    removedTotal: integer(),
    dependents: list(
      object({
        ...RESOURCE,
        relation: choice(
          ['source', 'target', 'dead-letter', 'alternate'],
          'What the deleted resource was to it. `dead-letter`: its dead letters have no queue to go to any more.',
        ),
      }),
      'The first 100 resources that stay, lose something that they use, and that the caller may see.',
    ),
    dependentsTotal: integer(),
    consumers: integer('The consumers and waiting receives of what is deleted.'),
    declaredIn: list(text(), 'The files that declare it or a resource that goes with it.'),
  },
  'What an action on a resource would do, or has done.',
);

const REPORT = { report: v.optional(ActionReport) };
const IF_ASKED = 'It has `report` if that was asked for.';

export const ChangedResource = object({ ...ResourceDetail.entries, ...REPORT }, IF_ASKED);

export const PurgedResource = object({ ...PurgeResult.entries, ...REPORT }, IF_ASKED);

export const DeletedResource = object({ report: ActionReport });

export const QueueRemoval = object(
  { ...MESSAGE_COUNTS, ...REPORT },
  `The messages that were deleted. ${IF_ASKED}`,
);
