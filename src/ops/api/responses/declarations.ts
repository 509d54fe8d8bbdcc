import * as v from 'valibot';
import { boolean, choice, integer, list, object, text } from './fields.ts';

export const DeclarationStep = object({
  action: choice(
    ['create', 'change', 'replace', 'remove'],
    '`replace` removes the resource and creates it again.',
  ),
  kind: text('Such as `sqs-queue`.'),
  type: text('Such as `SQS queue`.'),
  id: text('In a plan, an id that the broker assigns is only an example.'),
  name: text(),
  file: text('The name of the file that declares it, or has declared it.'),
  place: v.optional(text('Where the file declares it.')),
  changes: v.optional(
    list(
      object({ field: text(), from: v.optional(v.unknown()), to: v.optional(v.unknown()) }),
      'The fields that get another value. An absent value is not set.',
    ),
  ),
  messages: v.optional(integer('The messages that are deleted with it. Absent if it cannot hold any.')),
  reason: v.optional(text('Why the step has to wait.')),
  needsPrune: v.optional(boolean('Of a step that waits: `prune` would do it.')),
});

export const DeclarationResult = object({
  steps: list(DeclarationStep, 'What was done or, in a plan, would be, in that order.'),
  waiting: list(DeclarationStep, 'The removals and replacements that are left undone.'),
  refusals: list(
    object({
      file: text(),
      place: text(),
      kind: text('As in an error, such as `forbidden`.'),
      reason: text(),
    }),
    'What cannot be applied.',
  ),
  adopted: integer('The resources that were as declared already, and are now known as those of the file.'),
  isApplied: boolean('False for a plan, and if a refusal has kept the broker from changing anything.'),
});

export const DeclarationRun = object({
  id: text(),
  progress: v.optional(
    object(
      { phase: choice(['reading', 'planning', 'applying']), done: integer(), total: integer() },
      'Present while it runs.',
    ),
  ),
  result: v.optional(DeclarationResult),
});
