import { tryParseJson } from '../../../base/json.ts';
import type { AwsConfig } from '../config/config.ts';
import { queueNameOfArn, FIFO_SUFFIX } from '../shared/names.ts';
import type { Call } from '../shared/calls/operation.ts';
import {
  listOf,
  structureOf,
  optionalStructure,
  textMapOf,
  textsOf,
  type Input,
} from '../shared/calls/input.ts';
import { ARN, checked, NAME, type Constraints } from './constraints.ts';
import {
  MaximumEventAgeInSecondsShape,
  MaximumRetryAttemptsShape,
  MessageGroupIdShape,
  TargetInputPathShape,
  TargetListShape,
} from '../models/gen/events.ts';
import { invalid, limitExceeded } from '../shared/events-errors.ts';
import { RULE_KIND, type RuleRecord, type RuleTarget } from '../event-model/events/records.ts';
import { isJsonPath } from '../shared/json-path.ts';
import {
  undeclaredPlaceholder,
  isMalformedTemplate,
  isPlaceholderName,
  withPlaceholdersAs,
} from './routing/target-input.ts';
import { requireDeliverable } from '../event-model/deliverable.ts';
import { destinationOf } from '../event-model/target.ts';
import { escapedPlaceholders, isFromAwsClient, isInOtherRegion } from '../shared/lenience.ts';
import { partsOfRuleKey } from '../event-model/events/names.ts';
import { EVENTS_POINTS } from './strict-points.ts';

export const TARGETS_PER_RULE_MAX = 5;
const INPUT_CHARS_MAX = 8_192;
const PATH_CHARS_MAX = 256;
const PATHS_MAX = 100;
/** The limit on a whole target as JSON, with the parameters of other services, which are stored unread. */
const TARGET_CHARS_MAX = 64 * 1024;

const HTTP_PARAMETER_CHARS_MAX = 512;
const OWN_BUS = 'Source EventBus and Target EventBus must not be the same';
const PATH_KEY = /^[\w-]{1,256}$/;
/** A JSON string, in which AWS also takes line breaks. */
const STRING = /"(?:[^"\\]|\\[^])*"/g;

type Problem = readonly [point: keyof typeof EVENTS_POINTS, text: string];

/** Reads the parameter `Targets`. */
export function readTargets(input: Input): readonly RuleTarget[] {
  return checked(input, (the) => {
    const list = listOf(input, 'Targets').map((item) => structureOf(item, 'Targets'));
    the.size('Targets', list, TargetListShape);
    return list
      .slice(0, TargetListShape.max)
      .map((one, i) => readTarget(one, the.within(one, `targets.${i + 1}.member`)));
  });
}

/** The targets of the rule with the key `rule`, with those that a caller adds or replaces. Throws if one is invalid. */
export function withTargets(
  call: Call,
  rule: string,
  existing: readonly RuleTarget[],
  given: readonly RuleTarget[],
): readonly RuleTarget[] {
  const { services } = call;
  const targets = new Map([...existing, ...given].map((target) => [target.Id, target]));
  if (targets.size > TARGETS_PER_RULE_MAX)
    throw limitExceeded('The requested resource exceeds the maximum number allowed.');
  for (const target of given) {
    checkTarget(services.config, target);
    checkTargetStrictly(call, rule, target);
    requireDeliverable(services, target, invalid);
    const hopeless = services.config.captureDeliveries
      ? undefined
      : whyHopeless(services.config, rule, target);
    if (hopeless !== undefined) throw invalid(`${hopeless} (target ${target.Id} of the rule ${rule}).`);
  }
  return [...targets.values()];
}

/** Why every delivery to a valid target would fail. Without namespaces, a bus of the same name in any region is the rule's own. */
function whyHopeless(config: AwsConfig, rule: string, target: RuleTarget): string | undefined {
  const { Arn, SqsParameters, InputTransformer } = target;
  const { kind, key } = destinationOf(config, Arn);
  if (kind === 'bus' && key === partsOfRuleKey(rule).bus) return OWN_BUS;
  if (kind === 'topic' && key.endsWith(FIFO_SUFFIX) && SqsParameters?.MessageGroupId === undefined)
    return 'A FIFO topic needs SqsParameters.MessageGroupId';
  if (InputTransformer !== undefined && isMalformedTemplate(InputTransformer.InputTemplate))
    return 'Invalid InputTemplate: it begins like JSON, but never gives valid JSON';
  return undefined;
}

/** Checks the types and bounds of the fields that Polymq reads. Fields that are `null` are left out. */
function readTarget(given: Input, the: Constraints): RuleTarget {
  const part = (name: string): Constraints =>
    the.within(optionalStructure(given, name) ?? {}, name.charAt(0).toLowerCase() + name.slice(1));
  the.text('Id', NAME);
  the.text('Arn', ARN);
  the.optional('Input', { max: INPUT_CHARS_MAX });
  the.optional('InputPath', TargetInputPathShape);
  part('SqsParameters').optional('MessageGroupId', MessageGroupIdShape);
  part('DeadLetterConfig').optional('Arn', ARN);
  const target = JSON.parse(JSON.stringify(given, (_, value: unknown) => value ?? undefined)) as Input;
  const retry = optionalStructure(target, 'RetryPolicy') && {
    MaximumRetryAttempts: part('RetryPolicy').integer('MaximumRetryAttempts', MaximumRetryAttemptsShape),
    MaximumEventAgeInSeconds: part('RetryPolicy').integer(
      'MaximumEventAgeInSeconds',
      MaximumEventAgeInSecondsShape,
    ),
  };
  const transformer = optionalStructure(target, 'InputTransformer');
  if (transformer !== undefined) {
    part('InputTransformer').text('InputTemplate', { min: 1, max: INPUT_CHARS_MAX });
    textMapOf(transformer, 'InputPathsMap');
  }
  const http = optionalStructure(target, 'HttpParameters') ?? {};
  textsOf(http, 'PathParameterValues');
  textMapOf(http, 'HeaderParameters');
  textMapOf(http, 'QueryStringParameters');
  return { ...(target as unknown as RuleTarget), ...(retry && { RetryPolicy: retry }) };
}

/** Throws ValidationException for a target whose fields do not fit together. Whether its resource exists is not checked. */
export function checkTarget(config: AwsConfig, target: RuleTarget): void {
  const { Id, Arn, Input, InputPath, InputTransformer, DeadLetterConfig, SqsParameters } = target;
  const refuse = (what: string): never => {
    throw invalid(`Parameter(s) ${what} for target: ${Id}.`);
  };
  if (JSON.stringify(target).length > TARGET_CHARS_MAX)
    refuse(`must not exceed ${TARGET_CHARS_MAX} characters`);
  if (!/^arn:[^:]+:[^:]+:[^:]*:[^:]*:./.test(Arn))
    throw invalid(`Parameter ${Arn} is not valid. Reason: Provided Arn is not in correct format.`);
  const inputs = [Input, InputPath, InputTransformer].filter((one) => one !== undefined).length;
  if (inputs > 1)
    throw invalid(`Only one of Input, InputPath, or InputTransformer must be provided for target ${Id}.`);
  const { kind, key } = destinationOf(config, Arn);
  if (kind === 'bus' && inputs > 0) throw invalid(`Modifying the input for target ${Id} is not supported.`);
  if (kind === 'queue' && key.endsWith('.fifo') && SqsParameters?.MessageGroupId === undefined)
    refuse('SqsParameters must be specified');
  if (DeadLetterConfig?.Arn !== undefined && queueNameOfArn(DeadLetterConfig.Arn) === undefined)
    refuse('DeadLetterConfig.Arn must be the ARN of an SQS queue');
  if (Input !== undefined && tryParseJson(Input) === undefined)
    throw invalid(`JSON syntax error in input for target ${Id}.`);
  if (InputPath !== undefined && !isJsonPath(InputPath))
    throw invalid(`InputPath for target ${Id} is invalid.`);
  if (InputTransformer === undefined) return;
  const { InputPathsMap = {}, InputTemplate } = InputTransformer;
  const paths = Object.values(InputPathsMap);
  if (paths.length > PATHS_MAX) refuse(`InputPathsMap must not have more than ${PATHS_MAX} entries`);
  const wrong = paths.find((path) => path.length > PATH_CHARS_MAX || !isJsonPath(path));
  if (wrong !== undefined)
    throw invalid(
      `InputPathsMap for target ${Id} contains the invalid path ${wrong.slice(0, PATH_CHARS_MAX)}.`,
    );
  const placeholder = undeclaredPlaceholder(InputTemplate, InputPathsMap);
  if (placeholder !== undefined)
    throw invalid(`InputTemplate for target ${Id} contains invalid placeholder ${placeholder}.`);
}

/** Checks a valid target of the rule with this key by AWS's further rules. */
function checkTargetStrictly(call: Call, rule: string, target: RuleTarget): void {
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
  const { config, broker } = call.services;
  const { kind, key } = destinationOf(config, Arn);
  const service = Arn.split(':')[2];
  // A declared target has no field for a role.
  const needsRole = isFromAwsClient(call) && ['events', 'kinesis', 'states'].includes(service ?? '');
  // AWS is known to take the rule's role for a stream, and to ignore it for an API destination.
  const hasRuleRole =
    service === 'kinesis' && broker.registry.get<RuleRecord>(RULE_KIND, rule)?.value.roleArn !== undefined;
  if (needsRole && !('RoleArn' in target) && !hasRuleRole)
    yield ['events-target-role', `RoleArn is required for target ${Arn}`];
  // Without namespaces, an ARN of another region or account is another bus on AWS.
  const isHere =
    config.defaultNamespace !== undefined || Arn.includes(`:${config.region}:${config.accountId}:`);
  if (kind === 'bus' && key === partsOfRuleKey(rule).bus && isHere) yield ['events-target-own-bus', OWN_BUS];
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
