import * as v from 'valibot';
import { readShape } from '../../../../input/schemas/read.ts';
import { oneOf, textLike, whole } from '../../../../input/schemas/shapes.ts';
import { queueNameOfArn } from '../../shared/names.ts';
import type { Input } from '../../shared/calls/input.ts';
import { invalid } from './errors.ts';
import { DEFAULT_GROUP } from './names.ts';
import { readExpression } from '../timing/expression.ts';
import { isTimeZone } from '../timing/time-zones.ts';

/** AWS's limits. */
const INPUT_BYTES_MAX = 256 * 1024;
const DATE_SECONDS_MAX = 253_402_300_799;

const text = (least: number, most: number) => v.pipe(v.string(), v.minLength(least), v.maxLength(most));
const arn = v.pipe(text(1, 1600), v.regex(/^arn:[^:]+:[^:]+:[^:]*:[^:]*:./, 'must be an ARN'));
/** Unix seconds. */
const date = v.optional(v.pipe(v.number(), v.minValue(0), v.maxValue(DATE_SECONDS_MAX)));

const name = textLike(/^[\w.-]{1,64}$/, '1 to 64 letters, digits, dots, hyphens or underscores');
const token = v.optional(text(1, 64));
const state = oneOf(['ENABLED', 'DISABLED']);
export const scheduleNames = v.object({
  Name: name,
  GroupName: v.optional(name, DEFAULT_GROUP),
  ClientToken: token,
});
export const groupNames = v.object({ Name: name, ClientToken: token });
export const listFilters = v.object({
  GroupName: v.optional(name),
  NamePrefix: v.optional(text(0, 64), ''),
  State: v.optional(state),
});

/** The parameters of targets that Polymq lacks are kept, so that they can be read back. */
const target = v.looseObject({
  Arn: arn,
  RoleArn: arn,
  Input: v.optional(
    v.pipe(
      v.string(),
      v.nonEmpty(),
      v.maxBytes(INPUT_BYTES_MAX, `must have at most ${INPUT_BYTES_MAX} bytes`),
    ),
  ),
  DeadLetterConfig: v.optional(
    v.object({
      Arn: v.optional(
        v.pipe(
          arn,
          v.check((one) => queueNameOfArn(one) !== undefined, 'must be the ARN of an SQS queue'),
        ),
      ),
    }),
  ),
  RetryPolicy: v.optional(
    v.object({
      MaximumEventAgeInSeconds: v.optional(whole(60, 86_400), 86_400),
      MaximumRetryAttempts: v.optional(whole(0, 185), 185),
    }),
    {},
  ),
  SqsParameters: v.optional(v.object({ MessageGroupId: v.optional(text(1, 128)) })),
  EventBridgeParameters: v.optional(v.object({ DetailType: text(1, 128), Source: text(1, 256) })),
});

const settings = v.object({
  ScheduleExpression: text(1, 256),
  ScheduleExpressionTimezone: v.optional(text(1, 50), 'UTC'),
  StartDate: date,
  EndDate: date,
  State: v.optional(state, 'ENABLED'),
  Description: v.optional(text(0, 512)),
  KmsKeyArn: v.optional(text(1, 2048)),
  ActionAfterCompletion: v.optional(oneOf(['NONE', 'DELETE']), 'NONE'),
  FlexibleTimeWindow: v.object({
    Mode: oneOf(['OFF', 'FLEXIBLE']),
    MaximumWindowInMinutes: v.optional(whole(1, 1440)),
  }),
  Target: target,
});

export type ScheduleSettings = v.InferOutput<typeof settings>;
export type ScheduleTarget = ScheduleSettings['Target'];

/** Throws `invalid-argument`, which is Scheduler's ValidationException. */
export function readInput<S extends v.GenericSchema>(shape: S, input: Input): v.InferOutput<S> {
  const read = readShape(shape, input);
  if ('value' in read) return read.value;
  const [{ path, text: problem }] = read.problems;
  throw invalid(
    `1 validation error detected: Value at '${path.join('.')}' failed to satisfy constraint: Member ${problem}`,
  );
}

/** What CreateSchedule and UpdateSchedule have in common, with the defaults of the members that are left out. */
export function readSettings(input: Input): ScheduleSettings {
  const read = readInput(settings, input);
  const { ScheduleExpression, ScheduleExpressionTimezone: zone, StartDate = 0, EndDate = Infinity } = read;
  if (readExpression(ScheduleExpression) === undefined)
    throw invalid(`Invalid Schedule Expression ${ScheduleExpression}.`);
  if (!isTimeZone(zone)) throw invalid(`Invalid timezone ${zone}. Give an IANA name such as Europe/Paris.`);
  if (StartDate > EndDate) throw invalid('The StartDate you specify must come before the EndDate.');
  const { Mode, MaximumWindowInMinutes } = read.FlexibleTimeWindow;
  if ((Mode === 'FLEXIBLE') !== (MaximumWindowInMinutes !== undefined))
    throw invalid(
      `MaximumWindowInMinutes must ${Mode === 'OFF' ? 'not ' : ''}be provided when the Mode of FlexibleTimeWindow is ${Mode}.`,
    );
  return read;
}
