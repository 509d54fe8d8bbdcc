import type { StrictPoint } from '../../core/strict/points.js';
import type { StrictMode } from '../../core/strict/strict-mode.js';
import type { AwsServices, Call } from './operation.js';
import { NO_REGION } from './namespaces/schema.js';

/* What Polymq accepts although AWS does not. The rules are in the files named strict-points.ts. */

/** Something that a request has done wrong. `what` completes the sentence "AWS would refuse this request: …". */
interface Violation {
  readonly point: StrictPoint;
  readonly resource: string;
  readonly what: string;
}

/** Throws AWS's `refusal` of a request. With `CONNECTORS_AWS_LENIENT`, it records the hit and returns. */
export function refuseUnlessLenient(
  { config, strict }: AwsServices,
  refusal: Error,
  { point, resource, what }: Violation,
): void {
  if (!config.lenient) throw refusal;
  const problem = `AWS would refuse this request: ${what}. Set CONNECTORS_AWS_LENIENT=false to refuse it here too.`;
  strict.allowed(point, resource, problem);
}

/** For a point at which strict mode does not refuse a request: whether to behave as AWS does. Otherwise the hit is recorded. */
export function actsAsAws(
  strict: StrictMode,
  point: StrictPoint,
  resource: string,
  problem: string,
): boolean {
  strict.allowed(point, resource, problem);
  return strict.isOn;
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
