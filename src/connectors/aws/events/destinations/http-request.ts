import { validateHeaderName, validateHeaderValue } from 'node:http';
import { readBodyObject } from '../../../../base/body-json.ts';
import { keepingNumbers, stringifyExactJson } from '../../../../base/exact-json.ts';
import type { OutgoingPost } from '../../../../transport/outgoing/http-client.ts';
import type {
  AuthParameters,
  DestinationRecord,
  HttpParameter,
  OAuthParameters,
} from '../../event-model/events/records.ts';
import { permanentFailure, type Failure, type HandOver } from '../../event-model/target.ts';

/** The headers that describe the connection and the framing, which no parameter may set. */
const RESERVED_HEADERS = /^(host|connection|content-length|transfer-encoding|upgrade|expect|te|trailer)$/;

export type HttpRequest = Pick<OutgoingPost, 'url' | 'method' | 'headers' | 'body'>;
type Pair = readonly [string, string];

function pairsOf(parameters: readonly HttpParameter[] = []): Pair[] {
  return parameters.map(({ Key, Value }) => [Key, Value]);
}

function basic(user: string, password: string): Pair {
  return ['authorization', `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`];
}

/** A later header or query parameter replaces an earlier one of the same name. Failures never repeat a value, which may be a secret. */
function requestOf(
  endpoint: string,
  parts: {
    readonly method: string;
    readonly headers: readonly Pair[];
    readonly query: readonly Pair[];
    readonly body: string;
  },
): HttpRequest | Failure {
  if (!URL.canParse(endpoint))
    return permanentFailure('INVALID_PARAMETER', 'the endpoint with its path parameters is not a URL');
  const url = new URL(endpoint);
  for (const [name, value] of parts.query) url.searchParams.set(name, value);
  const headers = new Map<string, string>();
  for (const [name, value] of parts.headers) {
    try {
      validateHeaderName(name);
      validateHeaderValue(name, value);
    } catch {
      return permanentFailure(
        'INVALID_PARAMETER',
        `the header '${name}' has a character that HTTP does not allow`,
      );
    }
    if (!RESERVED_HEADERS.test(name.toLowerCase())) headers.set(name.toLowerCase(), value);
  }
  const { method, body } = parts;
  return {
    url,
    method,
    headers: Object.fromEntries(headers),
    body: method === 'GET' || method === 'HEAD' ? '' : body,
  };
}

/** The request that delivers a payload. The connection's parameters take precedence over the target's. */
export function deliveryRequest(
  { endpoint, method }: DestinationRecord,
  auth: AuthParameters,
  { target, payload, traceHeader }: HandOver,
  token: string | undefined,
): HttpRequest | Failure {
  const {
    PathParameterValues = [],
    HeaderParameters = {},
    QueryStringParameters = {},
  } = target.HttpParameters ?? {};
  const {
    BasicAuthParameters: login,
    ApiKeyAuthParameters: apiKey,
    InvocationHttpParameters: own = {},
  } = auth;
  if (PathParameterValues.some((value) => /^\.\.?$|\p{Surrogate}/u.test(value)))
    return permanentFailure('INVALID_PARAMETER', 'a path parameter is "." or "..", or is not valid Unicode');
  const headers: Pair[] = [
    ['content-type', 'application/json; charset=utf-8'],
    ['user-agent', 'Amazon/EventBridge/ApiDestinations'],
    ...Object.entries(HeaderParameters),
    ...pairsOf(own.HeaderParameters),
  ];
  if (traceHeader !== undefined) headers.push(['x-amzn-trace-id', traceHeader]);
  if (login !== undefined) headers.push(basic(login.Username, login.Password));
  if (apiKey !== undefined) headers.push([apiKey.ApiKeyName, apiKey.ApiKeyValue]);
  if (token !== undefined) headers.push(['authorization', `Bearer ${token}`]);
  const query = [...Object.entries(QueryStringParameters), ...pairsOf(own.QueryStringParameters)];
  const body = withFields(payload, pairsOf(own.BodyParameters));
  return requestOf(withPathValues(endpoint, PathParameterValues), { method, headers, query, body });
}

/** Fills the stars after the host, so that an event cannot choose where the secrets go. */
function withPathValues(endpoint: string, values: readonly string[]): string {
  const { origin, pathname, search } = new URL(endpoint);
  let next = 0;
  return origin + (pathname + search).replaceAll('*', () => encodeURIComponent(values[next++] ?? '*'));
}

function withFields(payload: string, fields: readonly Pair[]): string {
  const object = fields.length === 0 ? undefined : keepingNumbers(readBodyObject(payload), payload);
  return object === undefined
    ? payload
    : stringifyExactJson(Object.assign(object, Object.fromEntries(fields)));
}

/** The request of OAuth's client credentials grant (RFC 6749, section 4.4). */
export function tokenRequest(oauth: OAuthParameters): HttpRequest | Failure {
  const {
    AuthorizationEndpoint,
    HttpMethod: method,
    ClientParameters: client,
    OAuthHttpParameters: own = {},
  } = oauth;
  const form = Object.fromEntries([
    ['grant_type', 'client_credentials'] as const,
    ...pairsOf(own.BodyParameters),
  ]);
  const headers: Pair[] = [
    ['content-type', 'application/x-www-form-urlencoded'],
    basic(client.ClientID, client.ClientSecret),
    ...pairsOf(own.HeaderParameters),
  ];
  const isJson =
    headers.findLast(([name]) => name.toLowerCase() === 'content-type')?.[1].includes('json') === true;
  const body = isJson ? JSON.stringify(form) : new URLSearchParams(form).toString();
  return requestOf(AuthorizationEndpoint, {
    method,
    headers,
    query: pairsOf(own.QueryStringParameters),
    body,
  });
}
