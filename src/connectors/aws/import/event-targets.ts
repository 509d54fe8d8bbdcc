import * as v from 'valibot';
import { stringifyExactJson } from '../../../base/exact-json.ts';
import { asNumber, asText } from '../../../input/files/scalars.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { awsConfigSchema, type AwsConfig } from '../config/config.ts';
import { destinationOf } from '../event-model/target.ts';
import { listOf, tableOf } from './intrinsics.ts';

/** The operations' checks need a configuration. Without namespaces, the key of a resource is its name. */
export const CHECK_CONFIG: AwsConfig = v.parse(awsConfigSchema, {});

/** The members of a target that the configuration has fields for. A role is not needed, because Polymq does not evaluate IAM policies. */
export const TARGET_MEMBERS =
  /^(Id|Arn|RoleArn|Input|InputPath|InputTransformer|(Sqs|Http|EventBridge)Parameters|RetryPolicy|DeadLetterConfig)$/;

export function readNonEmptyText(value: unknown): string | undefined {
  return asText(value) || undefined;
}

/** JSON that a file gives as text or as a map. */
export function jsonOf(value: unknown): string | undefined {
  return typeof value === 'object' && value !== null && asText(value) === undefined
    ? stringifyExactJson(value)
    : readNonEmptyText(value);
}

/** A value that is no number stays, so that the check reports it. */
export function numberOf(value: unknown): unknown {
  return asNumber(value) ?? readNonEmptyText(value);
}

export function textsOf(value: unknown): Table {
  return Object.fromEntries(Object.entries(tableOf(value)).map(([key, item]) => [key, asText(item) ?? '']));
}

/** A copy without the fields that are undefined or empty. Undefined if none is left. */
export function filled(table: Table): Table | undefined {
  const entries = Object.entries(table).filter(
    ([, value]) => value !== undefined && (typeof value !== 'object' || Object.keys(value ?? {}).length > 0),
  );
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** The name in the ARN of a bus, an API destination or a connection. A plain name stays as it is. */
export function eventsName(reference: unknown): string | undefined {
  return readNonEmptyText(reference)?.replace(/^arn:[^/]*\/([^/]*).*$/, '$1');
}

/** The configuration's fields for a target of a rule or a schedule, which is given with the members of AWS's API. */
export function targetFields(target: Table): Table {
  // The configuration has no field for a function's alias or version.
  const arn =
    readNonEmptyText(target['Arn'])?.replace(/^(arn:[^:]*:lambda:[^:]*:[^:]*:function:[^:]+):.*/, '$1') ?? '';
  const { kind, key } = destinationOf(CHECK_CONFIG, arn);
  const part = (member: string): Table => tableOf(target[member]);
  const { InputPathsMap, InputTemplate } = part('InputTransformer');
  const { PathParameterValues, HeaderParameters, QueryStringParameters } = part('HttpParameters');
  return {
    ...filled({
      id: readNonEmptyText(target['Id']),
      [kind === 'other' ? 'arn' : kind === 'api-destination' ? 'apiDestination' : kind]: key,
      input: jsonOf(target['Input']),
      inputPath: readNonEmptyText(target['InputPath']),
      inputTransformer: filled({ paths: textsOf(InputPathsMap), template: readNonEmptyText(InputTemplate) }),
      messageGroupId: readNonEmptyText(part('SqsParameters')['MessageGroupId']),
      source: readNonEmptyText(part('EventBridgeParameters')['Source']),
      detailType: readNonEmptyText(part('EventBridgeParameters')['DetailType']),
      retry: filled({
        maximumRetryAttempts: numberOf(part('RetryPolicy')['MaximumRetryAttempts']),
        maximumEventAgeInSeconds: numberOf(part('RetryPolicy')['MaximumEventAgeInSeconds']),
      }),
      deadLetterQueue: readNonEmptyText(part('DeadLetterConfig')['Arn'])?.split(':').at(-1),
      http: filled({
        pathValues: listOf(PathParameterValues).map(asText),
        headers: textsOf(HeaderParameters),
        query: textsOf(QueryStringParameters),
      }),
    }),
  };
}

/** An API destination's `auth` for the `AuthParameters` of its connection. */
export function authFields(parameters: unknown): Table | undefined {
  const part = (member: string): Table => tableOf(tableOf(parameters)[member]);
  const [basic, apiKey, oauth] = [
    part('BasicAuthParameters'),
    part('ApiKeyAuthParameters'),
    part('OAuthParameters'),
  ];
  const client = tableOf(oauth['ClientParameters']);
  const body = listOf(tableOf(oauth['OAuthHttpParameters'])['BodyParameters']).map(tableOf);
  return filled({
    basic: filled({
      username: readNonEmptyText(basic['Username']),
      password: readNonEmptyText(basic['Password']),
    }),
    apiKey: filled({
      name: readNonEmptyText(apiKey['ApiKeyName']),
      value: readNonEmptyText(apiKey['ApiKeyValue']),
    }),
    oauth: filled({
      url: readNonEmptyText(oauth['AuthorizationEndpoint']),
      clientId: readNonEmptyText(client['ClientID']),
      clientSecret: readNonEmptyText(client['ClientSecret']),
      body: textsOf(Object.fromEntries(body.map(({ Key, Value }) => [asText(Key) ?? '', Value]))),
    }),
  });
}
