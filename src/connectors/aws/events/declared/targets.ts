import { nameOfKey, prefixOfKey } from '../../../kit/access/namespaces.ts';
import type { AwsConfig } from '../../config/config.ts';
import { queueArn, topicArn } from '../../shared/names.ts';
import { functionArn } from '../../functions/function-arn.ts';
import { busArn, eventsArn } from '../../event-model/events/names.ts';
import type { RuleTarget } from '../../event-model/events/records.ts';
import { destinationOf } from '../../event-model/target.ts';
import type { DeclaredTarget } from '../../config/events-schema.ts';

const FIELD_OF_KIND = {
  queue: 'queue',
  topic: 'topic',
  function: 'function',
  bus: 'bus',
  'api-destination': 'apiDestination',
} as const;

/** A declared target as PutTargets takes it. Names are those of the namespace of `bus`, and each may be an ARN instead. */
export function targetInput(config: AwsConfig, bus: string, target: DeclaredTarget, index: number): object {
  const arnOf = (
    name: string | undefined,
    build: (config: AwsConfig, key: string) => string,
  ): string | undefined =>
    name === undefined || name.startsWith('arn:') ? name : build(config, prefixOfKey(bus) + name);
  const { inputTransformer: transformer, messageGroupId, retry, deadLetterQueue, http } = target;
  return {
    Id: target.id ?? `target-${index + 1}`,
    Arn:
      target.arn ??
      arnOf(target.queue, queueArn) ??
      arnOf(target.topic, topicArn) ??
      arnOf(target.bus, busArn) ??
      arnOf(target.function, (_, key) => functionArn(config, nameOfKey(key))) ??
      arnOf(target.apiDestination, (_, key) => eventsArn(config, 'api-destination', key)),
    Input: target.input,
    InputPath: target.inputPath,
    InputTransformer: transformer && {
      InputPathsMap: transformer.paths,
      InputTemplate: transformer.template,
    },
    SqsParameters: messageGroupId && { MessageGroupId: messageGroupId },
    RetryPolicy: retry && {
      MaximumRetryAttempts: retry.maximumRetryAttempts,
      MaximumEventAgeInSeconds: retry.maximumEventAgeInSeconds,
    },
    DeadLetterConfig: deadLetterQueue && { Arn: arnOf(deadLetterQueue, queueArn) },
    HttpParameters: http && {
      PathParameterValues: http.pathValues,
      HeaderParameters: http.headers,
      QueryStringParameters: http.query,
    },
  };
}

/** The reverse of `targetInput`. */
export function declaredTarget(config: AwsConfig, bus: string, target: RuleTarget): object {
  const nameOf = (arn: string): string => {
    const { kind, key } = destinationOf(config, arn);
    return kind === 'function' || (kind !== 'other' && prefixOfKey(key) === prefixOfKey(bus))
      ? nameOfKey(key)
      : arn;
  };
  const {
    Arn,
    InputTransformer: transformer,
    RetryPolicy: retry,
    DeadLetterConfig: deadLetters,
    HttpParameters: http,
  } = target;
  const { kind } = destinationOf(config, Arn);
  return {
    id: target.Id,
    [kind === 'other' ? 'arn' : FIELD_OF_KIND[kind]]: nameOf(Arn),
    input: target.Input,
    inputPath: target.InputPath,
    inputTransformer: transformer && {
      paths: transformer.InputPathsMap,
      template: transformer.InputTemplate,
    },
    messageGroupId: target.SqsParameters?.MessageGroupId,
    retry: retry && {
      maximumRetryAttempts: retry.MaximumRetryAttempts,
      maximumEventAgeInSeconds: retry.MaximumEventAgeInSeconds,
    },
    deadLetterQueue: deadLetters?.Arn && nameOf(deadLetters.Arn),
    http: http && {
      pathValues: http.PathParameterValues,
      headers: http.HeaderParameters,
      query: http.QueryStringParameters,
    },
  };
}
