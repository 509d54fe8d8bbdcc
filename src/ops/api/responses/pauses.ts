import * as v from 'valibot';
import { ActionStatement } from './statement.ts';
import { boolean, object, time } from './fields.ts';

export const PauseReport = object(
  {
    ...ActionStatement.entries,
    isChange: boolean('False if the resource was paused already, or was not paused.'),
    pausedAt: v.optional(time('When the pause began. Absent after `resume`.')),
  },
  'What a pause or a resumption would do, or has done.',
);
