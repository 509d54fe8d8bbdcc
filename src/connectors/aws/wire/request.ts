import { parseForm } from './query.ts';

/** The parts of an HTTP request that determine its protocol, service and operation. */
export interface RequestHead {
  /** Path and query. */
  readonly url: string;
  readonly host: string | undefined;
  readonly contentType: string | undefined;
  readonly authorization: string | undefined;
}

export interface JsonRequest {
  readonly protocol: 'json';
  readonly service: 'sqs' | undefined;
  readonly operation: string;
}

export interface QueryRequest {
  readonly protocol: 'query';
  readonly service: 'sqs' | 'sns' | 'sts';
  /** '' when the request names none. */
  readonly operation: string;
  readonly parameters: ReadonlyMap<string, string>;
}

const CREDENTIAL = 'Credential=';
const JSON_TARGET = 'AmazonSQS.';
const SQS_VERSION = '2012-11-05';
const SNS_VERSION = '2010-03-31';
const STS_VERSION = '2011-06-15';
const NO_FORM = Buffer.alloc(0);

/** The path of a queue's URL: `/{account}/{name}`, `/{region}.{account}/{name}` or `/queue/{region}/{account}/{name}`. */
export const QUEUE_PATH = /^\/(?:[a-z0-9-]+\.|queue\/[a-z0-9-]+\/)?\d{12}\/[A-Za-z0-9_.-]+\/?$/;

/**
 * The actions of SNS. `AddPermission` and `RemovePermission` exist in both services, and count as SQS's without other
 * hints.
 */
const SNS_ACTION =
  /^(Publish|Subscribe|Unsubscribe|ConfirmSubscription|OptIn|CheckIf|Verify|TagResource|UntagResource|ListTagsForResource)|Topic|Subscription|Platform|Endpoint|SMS|PhoneNumber|DataProtection|Origination/;

/** The JSON protocol names its operation in the X-Amz-Target header. The service is undefined for an unknown target. */
export function jsonRequest(target: string): JsonRequest {
  return target.startsWith(JSON_TARGET)
    ? { protocol: 'json', service: 'sqs', operation: target.slice(JSON_TARGET.length) }
    : { protocol: 'json', service: undefined, operation: target };
}

/** Reads a Query request: parameters of the URL and of a form body. Undefined when they are malformed. */
export function queryRequest(head: RequestHead, body: Buffer): QueryRequest | undefined {
  const queryAt = head.url.indexOf('?');
  const parameters = parseForm(queryAt < 0 ? NO_FORM : Buffer.from(head.url.slice(queryAt + 1), 'utf8'));
  if (parameters === undefined) return undefined;
  const isForm = head.contentType === undefined || head.contentType.includes('x-www-form-urlencoded');
  if (body.length > 0 && isForm && parseForm(body, parameters) === undefined) return undefined;
  const operation = parameters.get('Action') ?? '';
  return { protocol: 'query', service: serviceOf(head, parameters, operation), operation, parameters };
}

export function isServedVersion(version: string): boolean {
  return [SQS_VERSION, SNS_VERSION, STS_VERSION].includes(version);
}

/** Detects the service from the API version, the signature's scope, the host, the path or the action, in that order. */
function serviceOf(
  head: RequestHead,
  parameters: ReadonlyMap<string, string>,
  operation: string,
): 'sqs' | 'sns' | 'sts' {
  const version = parameters.get('Version');
  if (version === SQS_VERSION) return 'sqs';
  if (version === SNS_VERSION) return 'sns';
  if (version === STS_VERSION) return 'sts';
  const scope = credentialOf(head.authorization, parameters)[3];
  if (scope === 'sqs' || scope === 'sns' || scope === 'sts') return scope;
  const host = head.host ?? '';
  if (/^(sqs|queue)\./.test(host)) return 'sqs';
  if (host.startsWith('sns.')) return 'sns';
  if (host.startsWith('sts.')) return 'sts';
  if (QUEUE_PATH.test(pathOf(head.url))) return 'sqs';
  if (operation === 'GetCallerIdentity') return 'sts';
  return SNS_ACTION.test(operation) ? 'sns' : 'sqs';
}

/** The last credential of an Authorization header, because a client repeats it in every request. */
let lastCredential: { readonly text: string; readonly parts: readonly string[] } | undefined;

/** Parts of the credential a request is signed with: access key, date, region, service. Empty when it is not signed. */
export function credentialOf(
  authorization: string | undefined,
  parameters: ReadonlyMap<string, string> | undefined,
): readonly string[] {
  const start = credentialStart(authorization);
  if (authorization === undefined || start < 0) return parameters?.get('X-Amz-Credential')?.split('/') ?? [];
  const end = authorization.indexOf(',', start);
  const text = authorization.slice(start, end < 0 ? undefined : end);
  if (lastCredential?.text !== text) lastCredential = { text, parts: text.trim().split('/') };
  return lastCredential.parts;
}

/** The access key of a credential; '' when a request is not signed. */
export function accessKeyOf(
  authorization: string | undefined,
  parameters: ReadonlyMap<string, string> | undefined,
): string {
  const start = credentialStart(authorization);
  if (authorization === undefined || start < 0) return credentialOf(undefined, parameters)[0] ?? '';
  const end = authorization.indexOf('/', start);
  return end < 0 ? '' : authorization.slice(start, end);
}

function credentialStart(authorization: string | undefined): number {
  const at = authorization?.indexOf(CREDENTIAL) ?? -1;
  return at < 0 ? -1 : at + CREDENTIAL.length;
}

export function pathOf(url: string): string {
  const queryAt = url.indexOf('?');
  return queryAt < 0 ? url : url.slice(0, queryAt);
}
