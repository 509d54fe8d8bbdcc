import type { RegistryEntry, RegistryIndex } from '../../../../core/registry/types.ts';
import type { AwsConfig } from '../../config/config.ts';
import { SNS_ERRORS } from '../../shared/errors.ts';
import { optionalText, textMapOf, type Input } from '../../shared/calls/input.ts';
import { topicArn } from '../../shared/names.ts';
import { keyOfArn } from '../../shared/namespaces.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { resourceOf } from '../arn.ts';
import type { AwsContext } from '../../shared/context.ts';

/** Keys are the end of the ARN with `|` for `/`, which ends a namespace in a key: `app|{platform}|{name}`. */
export const APPLICATION_KIND = 'aws.platform-application';
/** Keyed by `endpoint|{platform}|{application}|{id}`. */
export const ENDPOINT_KIND = 'aws.platform-endpoint';

export type Attributes = Readonly<Record<string, string>>;

/** The registry entry of a platform application or endpoint. */
export type PlatformEntry = RegistryEntry<{
  readonly attributes: Attributes;
  readonly owner?: string | undefined;
}>;

type Services = Pick<AwsContext, 'broker' | 'config'>;

/** Groups endpoints by their application's `endpointPrefix` followed by their device token. */
export const BY_TOKEN: RegistryIndex = {
  kind: ENDPOINT_KIND,
  groupOf: ({ key, value }) =>
    key.slice(0, key.lastIndexOf('|') + 1) + ((value as PlatformEntry['value']).attributes['Token'] ?? ''),
};

/** What the keys of an application's endpoints start with. */
export function endpointPrefix(applicationKey: string): string {
  return `${applicationKey.replace('app|', 'endpoint|')}|`;
}

/** The ARN of a platform application or endpoint. */
export function platformArn(config: AwsConfig, key: string): string {
  return topicArn(config, key).replaceAll('|', '/');
}

function platformKey(config: AwsConfig, arn: string): string {
  return arn.includes('|') ? '' : keyOfArn(config, arn.replaceAll('/', '|'));
}

export function findEndpoint({ broker, config }: Services, arn: string): PlatformEntry | undefined {
  return broker.registry.get(ENDPOINT_KIND, platformKey(config, arn));
}

export function isEnabled({ value }: PlatformEntry): boolean {
  return value.attributes['Enabled'] === 'true';
}

/** Why an endpoint gets no messages. Undefined if it gets them. */
export function pushProblem(services: Services, arn: string): string | undefined {
  const endpoint = findEndpoint(services, arn);
  if (endpoint === undefined) return 'the platform endpoint does not exist';
  return isEnabled(endpoint) ? undefined : 'the platform endpoint is disabled';
}

/** The key of the application or endpoint that a request names. Throws InvalidParameter. */
export function keyIn(call: Call, parameter: 'PlatformApplicationArn' | 'EndpointArn'): string {
  const arn = optionalText(call.input, parameter);
  resourceOf(arn, parameter);
  return platformKey(call.services.config, arn ?? '');
}

/** Throws NotFound. */
export function applicationAt({ broker }: Services, key: string): PlatformEntry {
  return broker.registry.get(APPLICATION_KIND, key) ?? notFound('PlatformApplication');
}

/** Throws NotFound. */
export function endpointAt({ broker }: Services, key: string): PlatformEntry {
  return broker.registry.get(ENDPOINT_KIND, key) ?? notFound('Endpoint');
}

function notFound(what: string): never {
  throw new AwsError(SNS_ERRORS.notFound, `${what} does not exist`);
}

/** The request's attributes. Throws ValidationError if it has none. */
export function requiredAttributes(input: Input): ReadonlyMap<string, string> {
  const attributes = textMapOf(input, 'Attributes');
  if (attributes.size > 0) return attributes;
  throw new AwsError(
    SNS_ERRORS.validation,
    "1 validation error detected: Value null at 'attributes' failed to satisfy constraint: Member must not be null",
  );
}
