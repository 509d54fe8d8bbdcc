import { boolean, list, object, text } from './fields.ts';

const STATEMENT = {
  dryRun: boolean('Nothing was changed. The sentences say what the action would do now.'),
  summary: text('One sentence that names the action and its resource.'),
  details: list(text(), 'A sentence for each consequence, the gravest first.'),
};

/** What the console's confirmations and notices show, and what the command line prints. */
export const ActionStatement = object(STATEMENT, 'What an action would do, or has done, in sentences.');
