import { realTime } from '../../../base/clock.js';
import { tryParseJson } from '../../../base/json.js';
import { escapedPlaceholders, isFromAwsClient } from '../shared/lenience.js';
import { FIFO_SUFFIX } from '../shared/names.js';
import type { Call } from '../shared/calls/operation.js';
import { invalid } from '../event-model/scheduler/errors.js';
import type { ScheduleSettings, ScheduleTarget } from '../event-model/scheduler/schedule-input.js';
import { SCHEDULER_POINTS } from '../event-model/scheduler/strict-points.js';
import { START_GRACE_MS, timetableOfSchedule } from '../event-model/timing/timetable.js';

const ROLE_ARN = /^arn:aws[a-z-]*:iam::\d{12}:role\/[\w+=,.@/-]+$/;
const JSON_SERVICES: readonly string[] = ['lambda', 'states', 'events'];
/** Services that are known to have no templated target. */
const UNIVERSAL_ONLY_SERVICES: readonly string[] = ['s3', 'dynamodb'];

type Problem = readonly [point: keyof typeof SCHEDULER_POINTS, text: string];

/** Checks the valid settings of the schedule with this key by AWS's further rules. */
export function checkScheduleStrictly(call: Call, key: string, settings: ScheduleSettings): void {
  const { strict, clock } = call.services;
  // A declared schedule is stored again at each start, with its old dates and its stored role. An application takes its dates from real time.
  const ofClients = isFromAwsClient(call) ? clientProblems(settings, realTime(clock).now()) : [];
  for (const [point, text] of [...ofClients, ...targetProblems(settings.Target)])
    strict.hit(SCHEDULER_POINTS[point], `schedule ${key}`, `${text} (schedule ${key}).`, invalid);
}

function* clientProblems(settings: ScheduleSettings, now: number): Iterable<Problem> {
  const { ScheduleExpression: expression, StartDate = Infinity, State } = settings;
  const { RoleArn } = settings.Target;
  if (!ROLE_ARN.test(RoleArn))
    yield ['scheduler-role-arn', `The RoleArn ${RoleArn} is not the ARN of an IAM role`];
  if (expression.startsWith('at')) return;
  if (State === 'ENABLED' && StartDate * 1000 < now - START_GRACE_MS)
    yield ['scheduler-start-date', 'The StartDate you specify cannot be earlier than 5 minutes ago'];
  const timetable = timetableOfSchedule({
    settings: { ...settings, State: 'ENABLED' },
    revision: '',
    activeSince: now,
  });
  if (timetable?.after(-Infinity) === undefined)
    yield [
      'scheduler-never-fires',
      `The schedule expression ${expression} is invalid because it will never schedule an invocation`,
    ];
}

function* targetProblems(target: ScheduleTarget): Iterable<Problem> {
  const { Arn, Input, SqsParameters, EventBridgeParameters, DeadLetterConfig } = target;
  const [, , service = '', , , , , action = ''] = Arn.split(':');
  if (UNIVERSAL_ONLY_SERVICES.includes(service))
    yield ['scheduler-target-service', `${service} is not a supported service for a target`];
  if (service === 'scheduler' && /^[A-Z]/.test(action))
    yield ['scheduler-target-service', `The api ${action} is not valid, because it must begin in lower case`];
  const filled = Input?.replace(/<aws\.scheduler\.[a-z-]+>/g, '1') ?? '{}';
  if (JSON_SERVICES.includes(service) && tryParseJson(filled) === undefined)
    yield ['scheduler-input-json', 'JSON syntax error in input for the target'];
  const escaped = escapedPlaceholders(Input ?? '').find((name) => name.startsWith('aws.scheduler.'));
  if (escaped !== undefined)
    yield [
      'scheduler-escaped-placeholder',
      `The placeholder <${escaped}> is never filled, because its brackets are escaped. Write the Input without Terraform's jsonencode`,
    ];
  if (SqsParameters !== undefined && service !== 'sqs')
    yield ['scheduler-sqs-parameters', 'Parameters SqsParameters not supported for the target'];
  if (EventBridgeParameters?.Source.startsWith('aws.') === true)
    yield [
      'scheduler-reserved-source',
      `The source ${EventBridgeParameters.Source} must not begin with aws.`,
    ];
  if (DeadLetterConfig?.Arn?.endsWith(FIFO_SUFFIX) === true)
    yield [
      'scheduler-dead-letter-queue',
      `The dead-letter queue ${DeadLetterConfig.Arn} must be a standard queue`,
    ];
}
