import * as v from 'valibot';
import { declarationsSetting } from '../../../input/schemas/settings.ts';
import {
  filledList,
  httpUrl,
  oneOf,
  structure,
  jsonAsText,
  textLike,
  whole,
} from '../../../input/schemas/shapes.ts';

/** Lambda's limits. */
export const TIMEOUT_SECONDS_MAX = 900;
export const CONCURRENCY_MAX = 1_000;
const BATCH_SIZE_MAX = 10_000;
const FIFO_BATCH_SIZE_MAX = 10;
const WINDOW_SECONDS_MAX = 300;
const FILTERS_MAX = 10;

const functionName = textLike(/^[\w-]{1,140}$/, '1 to 140 letters, digits, hyphens or underscores');
const timeout = v.optional(whole(1, TIMEOUT_SECONDS_MAX));

export const functionEntry = v.pipe(
  structure({
    name: functionName,
    endpoint: v.optional(httpUrl),
    url: v.optional(httpUrl),
    timeout,
    reservedConcurrentExecutions: v.optional(whole(1, CONCURRENCY_MAX)),
  }),
  v.check(
    ({ endpoint, url }) => (endpoint === undefined) !== (url === undefined),
    'needs either endpoint or url, but not both',
  ),
);

const pattern = jsonAsText('must be a map, or JSON text');

export const triggerEntry = v.pipe(
  structure({
    queue: textLike(
      /^(arn:[^:]*:sqs:[^:]*:[^:]*:)?[\w-]{1,80}(\.fifo)?$/,
      'the name or the ARN of an SQS queue',
    ),
    function: v.optional(functionName),
    url: v.optional(httpUrl),
    batchSize: v.optional(whole(1, BATCH_SIZE_MAX), 10),
    maximumBatchingWindowInSeconds: v.optional(whole(0, WINDOW_SECONDS_MAX), 0),
    maximumConcurrency: v.optional(whole(1, CONCURRENCY_MAX), 5),
    functionResponseTypes: v.optional(v.array(oneOf(['ReportBatchItemFailures']))),
    filterCriteria: v.optional(structure({ filters: filledList(structure({ pattern }), FILTERS_MAX) })),
    timeout,
    enabled: v.optional(v.boolean(), true),
  }),
  v.check(
    (trigger) => (trigger.function === undefined) !== (trigger.url === undefined),
    'needs either function or url, but not both',
  ),
  v.check(
    ({ queue, batchSize }) => !queue.endsWith('.fifo') || batchSize <= FIFO_BATCH_SIZE_MAX,
    `must have a batchSize of at most ${FIFO_BATCH_SIZE_MAX}, because its queue is a FIFO queue`,
  ),
);

/** The two top-level lists of the configuration. */
export const triggerSettings = {
  functions: declarationsSetting(
    functionEntry,
    'Handlers that triggers and SNS `lambda` subscriptions call by name. Each has a `name`, and either the `endpoint` of a Lambda ' +
      'Invoke API or a `url`. It may have `timeout` and `reservedConcurrentExecutions`.',
  ),
  triggers: declarationsSetting(
    triggerEntry,
    'SQS queues whose messages are posted to a handler as Lambda events. Each has a `queue`, and either a `url` or a `function`. ' +
      'It may have `batchSize`, `maximumBatchingWindowInSeconds`, `maximumConcurrency`, `functionResponseTypes`, `filterCriteria`, ' +
      '`timeout` and `enabled`.',
  ),
};

export type FunctionSettings = v.InferOutput<typeof functionEntry>;
export type TriggerSettings = v.InferOutput<typeof triggerEntry>;

export interface TriggerLists {
  readonly functions: readonly FunctionSettings[];
  readonly triggers: readonly TriggerSettings[];
}

/** Errors in the combination of the lists, one line each. */
export function triggerProblems({ functions, triggers }: TriggerLists): readonly string[] {
  const problems: string[] = [];
  const names = new Set<string>();
  for (const [i, { name }] of functions.entries()) {
    const place = `functions[${i}] (${name})`;
    if (names.has(name))
      problems.push(`${place}: an earlier function has the same name. Rename or remove one`);
    names.add(name);
  }
  for (const [i, { queue, function: name }] of triggers.entries()) {
    const place = `triggers[${i}] (${queue})`;
    if (name !== undefined && !names.has(name))
      problems.push(`${place}: there is no function '${name}'. Add it to the list \`functions\``);
  }
  return problems;
}
