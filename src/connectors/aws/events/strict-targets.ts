import { tryParseJson } from '../../../base/json.js';
import { escapedPlaceholders, isFromAwsClient, isInOtherRegion } from '../shared/lenience.js';
import { FIFO_SUFFIX } from '../shared/names.js';
import type { Call } from '../shared/calls/operation.js';
import { invalid } from '../shared/events-errors.js';
import { partsOfRuleKey } from '../event-model/events/names.js';
import type { RuleTarget } from '../event-model/events/records.js';
import { isPlaceholderName, withPlaceholdersAs } from './routing/target-input.js';
import { EVENTS_POINTS } from './strict-points.js';
import { destinationOf } from '../event-model/target.js';

const HTTP_PARAMETER_CHARS_MAX = 512;
const PATH_KEY = /^[\w-]{1,256}$/;
/** A JSON string, in which AWS also takes line breaks. */
const STRING = /"(?:[^"\\]|\\[^])*"/g;

type Problem = readonly [point: keyof typeof EVENTS_POINTS, text: string];

/** Checks a valid target of the rule with this key by AWS's further rules. */
export function checkTargetStrictly(call: Call, rule: string, target: RuleTarget): void {
  for (const [point, text] of [...arnProblems(call, rule, target), ...inputProblems(target)])
    call.services.strict.hit(
      EVENTS_POINTS[point],
      `rule ${rule}`,
      `${text} (target ${target.Id} of the rule ${rule}).`,
      invalid,
    );
}

function* arnProblems(call: Call, rule: string, target: RuleTarget): Iterable<Problem> {
  const { Arn, DeadLetterConfig } = target;
  const { config } = call.services;
  const { kind, key } = destinationOf(config, Arn);
  const service = Arn.split(':')[2];
  // A declared target has no field for a role.
  const needsRole = isFromAwsClient(call) && ['events', 'kinesis', 'states'].includes(service ?? '');
  if (needsRole && !('RoleArn' in target))
    yield ['events-target-role', `RoleArn is required for target ${Arn}`];
  // Without namespaces, an ARN of another region or account is another bus on AWS.
  const isHere =
    config.defaultNamespace !== undefined || Arn.includes(`:${config.region}:${config.accountId}:`);
  if (kind === 'bus' && key === partsOfRuleKey(rule).bus && isHere)
    yield ['events-target-own-bus', 'Source EventBus and Target EventBus must not be the same'];
  if (service === 's3' || (kind === 'topic' && key.endsWith(FIFO_SUFFIX)))
    yield [
      'events-target-service',
      `${service === 's3' ? service : 'SNS FIFO'} is not a supported service for a target`,
    ];
  const queue = DeadLetterConfig?.Arn;
  if (queue !== undefined && (queue.endsWith(FIFO_SUFFIX) || isInOtherRegion(call, queue)))
    yield [
      'events-dead-letter-queue',
      `The dead-letter queue ${queue} must be a standard queue in the region of the rule`,
    ];
}

function* inputProblems({ InputPath, InputTransformer, HttpParameters }: RuleTarget): Iterable<Problem> {
  const { InputTemplate: template, InputPathsMap: paths = {} } = InputTransformer ?? {};
  if (template !== undefined && !isJsonTemplate(template))
    yield ['events-input-template', 'Invalid InputTemplate: it must be JSON, or text in double quotes'];
  const escaped = escapedPlaceholders(template ?? '').find((name) => isPlaceholderName(name, paths));
  if (escaped !== undefined)
    yield [
      'events-escaped-placeholder',
      `The placeholder <${escaped}> is never filled, because its brackets are escaped. Write the template without Terraform's jsonencode`,
    ];
  const bracketed = [InputPath, ...Object.values(paths)].find((path) => path?.includes("['"));
  if (bracketed !== undefined)
    yield ['events-input-paths', `The path ${bracketed} must use dots, not brackets`];
  const key = Object.keys(paths).find((one) => !PATH_KEY.test(one));
  if (key !== undefined)
    yield [
      'events-input-paths',
      `The key '${key}' of InputPathsMap must have only letters, digits, hyphens and underscores`,
    ];
  const { HeaderParameters = {}, QueryStringParameters = {} } = HttpParameters ?? {};
  const texts = [...Object.entries(HeaderParameters), ...Object.entries(QueryStringParameters)].flat();
  if (texts.some((text) => text.length > HTTP_PARAMETER_CHARS_MAX))
    yield [
      'events-http-parameters',
      `A header or query parameter has more than ${HTTP_PARAMETER_CHARS_MAX} characters`,
    ];
}

/** Several strings in a row are AWS's way to write lines of text. */
function isJsonTemplate(template: string): boolean {
  const json = withPlaceholdersAs(template, 'null').replace(STRING, '""');
  return tryParseJson(json) !== undefined || /^(?:\s*(?:""|null))+\s*$/.test(json);
}
