import type { StrictPoint } from '../../../core/strict/points.ts';
import type { Call } from './calls/operation.ts';
import { NO_REGION } from '../config/namespace-schema.ts';
import { LENIENT_POINTS } from '../config/config.ts';
import { AwsError } from '../wire/error.ts';
import type { AwsContext } from './context.ts';

/* What Polymq accepts although AWS does not. The rules are in the files named strict-points.ts. */

/** Something that a request has done wrong. `what` completes the sentence "AWS would refuse this request: …". */
interface Violation {
  readonly point: StrictPoint;
  readonly resource: string;
  readonly what: string;
}

/** Throws AWS's `refusal` of a request. With `CONNECTORS_AWS_LENIENT`, it records the hit and returns. */
export function refuseUnlessLenient(
  { config, strict }: AwsContext,
  refusal: Error,
  { point, resource, what }: Violation,
): void {
  // If only some of its points are enforced, the setting keeps the profile's default, and each point decides for itself.
  const isEnforcedAlone =
    strict.enforces(point) && !LENIENT_POINTS.every((name) => strict.enforces({ name }));
  if (!config.lenient || isEnforcedAlone) throw withLabel(refusal, strict.label(point));
  const problem = `AWS would refuse this request: ${what}. Set CONNECTORS_AWS_LENIENT=false to refuse it here too.`;
  strict.allowed(point, resource, problem);
}

function withLabel(error: Error, label: string): Error {
  error.message += label;
  if (error instanceof AwsError) error.queryMessage += label;
  return error;
}

/** Whether an AWS client has made the call. The configuration file and the admin API have rules of their own. */
export function isFromAwsClient({ isInProcess }: Call): boolean {
  return isInProcess !== true;
}

/** Whether an ARN names another region than the one that an AWS client has signed its request for. */
export function isInOtherRegion(call: Call, arn: string): boolean {
  const { region, requestRegion, defaultNamespace } = call.services.config;
  const named = arn.split(':')[3] ?? NO_REGION;
  const isKnown = isFromAwsClient(call) && call.signed && (requestRegion || defaultNamespace !== undefined);
  return isKnown && named !== region && ![named, region].includes(NO_REGION);
}

/** The names of the placeholders whose angle brackets are JSON escapes, as Terraform's `jsonencode` writes them. */
export function escapedPlaceholders(text: string): readonly string[] {
  return Array.from(text.matchAll(/\\u003[cC]([\w.-]+)\\+u003[eE]/g), ([, name = '']) => name);
}
