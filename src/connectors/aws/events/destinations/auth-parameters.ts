import { listOf, optionalStructure, structureOf, type Input } from '../../shared/calls/input.ts';
import { checked, type Constraints } from '../constraints.ts';
import { ConnectionOAuthHttpMethodShape } from '../../models/gen/events.ts';
import { invalid } from '../../shared/events-errors.ts';
import type { AuthParameters, ConnectionHttpParameters } from '../../event-model/events/records.ts';

const TEXT = { min: 1, max: 512 };
const SECRET = { ...TEXT, isSecret: true };
const PARAMETERS_MAX = 100;
const PARAMETER_LISTS = ['HeaderParameters', 'QueryStringParameters', 'BodyParameters'] as const;

/** The structure of `AuthParameters` that each authorization type needs. */
const STRUCTURE_OF_TYPE: Readonly<Record<string, string>> = {
  BASIC: 'BasicAuthParameters',
  OAUTH_CLIENT_CREDENTIALS: 'OAuthParameters',
  API_KEY: 'ApiKeyAuthParameters',
};
export const AUTHORIZATION_TYPE = { oneOf: Object.keys(STRUCTURE_OF_TYPE) };

/** Throws ValidationException unless the text is an HTTP or HTTPS URL without credentials. AWS takes only HTTPS. */
export function checkEndpoint(parameter: string, text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol) || url.username + url.password !== '')
    throw invalid(
      `Parameter ${parameter} is not valid. Reason: It must be an http or https URL without a user or password.`,
    );
  return text;
}

/** Reads `AuthParameters`. What it leaves out is taken from `before`, as UpdateConnection does. */
export function readAuth(type: string, given: Input, before: AuthParameters = {}): AuthParameters {
  const name = STRUCTURE_OF_TYPE[type] ?? '';
  const merged = (input: Input, old: object | undefined, field: string): Input => ({
    ...optionalStructure((old ?? {}) as Input, field),
    ...optionalStructure(input, field),
  });
  const fields = merged(given, before, name);
  const invocation = optionalStructure(given, 'InvocationHttpParameters');
  return checked({}, (outer) => {
    const the = outer.within(fields, `authParameters.${name}`);
    const InvocationHttpParameters = invocation
      ? readHttpParameters(invocation, outer)
      : before.InvocationHttpParameters;
    if (type === 'BASIC')
      return {
        InvocationHttpParameters,
        BasicAuthParameters: { Username: the.text('Username', TEXT), Password: the.text('Password', SECRET) },
      };
    if (type === 'API_KEY')
      return {
        InvocationHttpParameters,
        ApiKeyAuthParameters: {
          ApiKeyName: the.text('ApiKeyName', TEXT),
          ApiKeyValue: the.text('ApiKeyValue', SECRET),
        },
      };
    const client = the.within(merged(fields, before.OAuthParameters, 'ClientParameters'), 'clientParameters');
    const http = optionalStructure(fields, 'OAuthHttpParameters');
    const OAuthParameters = {
      AuthorizationEndpoint: checkEndpoint(
        'AuthorizationEndpoint',
        the.text('AuthorizationEndpoint', { max: 2048 }),
      ),
      HttpMethod: the.text('HttpMethod', ConnectionOAuthHttpMethodShape),
      ClientParameters: {
        ClientID: client.text('ClientID', TEXT),
        ClientSecret: client.text('ClientSecret', SECRET),
      },
      OAuthHttpParameters: http && readHttpParameters(http, the),
    };
    return { InvocationHttpParameters, OAuthParameters };
  });
}

function readHttpParameters(input: Input, outer: Constraints): ConnectionHttpParameters {
  const lists = PARAMETER_LISTS.filter((name) => listOf(input, name).length > 0).map((name) => {
    outer.size(name, listOf(input, name), { max: PARAMETERS_MAX });
    const parameters = listOf(input, name)
      .slice(0, PARAMETERS_MAX)
      .map((item, i) => {
        const given = structureOf(item, name);
        const the = outer.within(given, `${name}.${i + 1}.member`);
        const Value = the.optional('Value', { max: 1024, isSecret: true }) ?? '';
        return { Key: the.text('Key', TEXT), Value, IsValueSecret: given['IsValueSecret'] === true };
      });
    return [name, parameters] as const;
  });
  return Object.fromEntries(lists);
}

/** The parameters without their secrets. */
export function shownAuth(auth: AuthParameters): object {
  const { BasicAuthParameters: basic, ApiKeyAuthParameters: apiKey, OAuthParameters: oauth } = auth;
  return {
    BasicAuthParameters: basic && { Username: basic.Username },
    ApiKeyAuthParameters: apiKey && { ApiKeyName: apiKey.ApiKeyName },
    OAuthParameters: oauth && {
      AuthorizationEndpoint: oauth.AuthorizationEndpoint,
      HttpMethod: oauth.HttpMethod,
      ClientParameters: { ClientID: oauth.ClientParameters.ClientID },
      OAuthHttpParameters: shownHttpParameters(oauth.OAuthHttpParameters),
    },
    InvocationHttpParameters: shownHttpParameters(auth.InvocationHttpParameters),
  };
}

function shownHttpParameters(lists: ConnectionHttpParameters | undefined): object | undefined {
  const shown = Object.entries(lists ?? {}).map(
    ([name, parameters]) =>
      [
        name,
        parameters.map((one) => (one.IsValueSecret === true ? { ...one, Value: undefined } : one)),
      ] as const,
  );
  return lists && Object.fromEntries(shown);
}
