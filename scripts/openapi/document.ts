import { VERSION } from '../../src/app/version.ts';
import { BACKUPS, BROKER, CONNECTIONS } from './broker.ts';
import { ALIASES, KUBEMQ_TOOLS, LOGS, QUEUES } from './channels.ts';
import { MESSAGES } from './messages.ts';
import { RESOURCES } from './resources.ts';
import {
  reference,
  REQUEST_SCHEMAS,
  RESPONSE_SCHEMAS,
  type Body,
  type Operation,
  type Schema,
} from './schema.ts';
import { SECURITY } from './security.ts';
import { SUBJECTS } from './subjects.ts';
import { CAPTURES, TESTING } from './testing.ts';
import { TRACES } from './traces.ts';

const TOPICS = [
  BROKER,
  RESOURCES,
  QUEUES,
  MESSAGES,
  LOGS,
  SUBJECTS,
  ALIASES,
  CONNECTIONS,
  SECURITY,
  TRACES,
  BACKUPS,
  CAPTURES,
  TESTING,
  KUBEMQ_TOOLS,
];

const ERRORS = {
  400: ['Invalid', 'A parameter or the body is invalid.'],
  401: ['Unauthenticated', 'Authentication is on, and the token is missing, invalid or expired.'],
  403: ['Forbidden', 'The access rules deny the request, or it comes from a web page that is not allowed.'],
  404: ['NotFound', 'What the request names does not exist.'],
  409: ['Conflict', 'The name is already in use.'],
  412: ['PreconditionFailed', 'The current state does not allow the operation.'],
  413: ['TooLarge', 'The request exceeds a limit.'],
  503: ['Unavailable', 'A resource alarm, a shutdown or a missing leader prevents it for now. Try again.'],
  default: ['OtherError', 'Any other error.'],
} as const;

/** By the path segment before the parameter and its name, or by its name alone. */
const PATH_PARAMETERS: Readonly<Record<string, string>> = {
  channel: 'A channel name or an alias, such as `sqs.orders`.',
  'events/channel': 'A live channel. To watch, it may be a pattern.',
  alias: 'The alias.',
  subject: "The subject's name, percent-encoded.",
  'users/name': "The user's name.",
  kind: 'A kind from `GET /api/v1/resource-kinds`, such as `sqs-queue`.',
  id: 'The `id` that the API returned. Percent-encode it, because it may contain `/`.',
  ref: 'The `ref` of a browsed message.',
};

function pathParameters(path: string): Schema[] {
  return [...path.matchAll(/([^/]+)\/(?=\{(\w+)\})/g)].map(([, before, name = '']) => ({
    name,
    in: 'path',
    required: true,
    description: PATH_PARAMETERS[`${before}/${name}`] ?? PATH_PARAMETERS[name],
    schema: { type: 'string' },
  }));
}

function contentOf(body: Body, type = 'application/json'): Schema {
  return { [type]: { schema: typeof body === 'string' ? reference(body) : body } };
}

function operationJson(tag: string, path: string, operation: Operation): Schema {
  const { id, summary, description, query = [], body, responses, errors = [], access } = operation;
  const parameters = [...pathParameters(path), ...query];
  const statuses: (keyof typeof ERRORS)[] = [...errors, 'default'];
  if (access !== 'public') statuses.push(401, 403, 503);
  if (body !== undefined || parameters.length > 0) statuses.push(400);
  if (body !== undefined) statuses.push(413);
  const notes = [description, access === 'administrator' && 'For administrators only.'].filter(Boolean);
  return {
    tags: [tag],
    operationId: id,
    summary,
    ...(notes.length > 0 && { description: notes.join(' ') }),
    ...(access === 'public' && { security: [] }),
    ...(parameters.length > 0 && { parameters }),
    requestBody: body && { required: true, content: contentOf(body) },
    responses: Object.fromEntries<Schema>([
      ...statuses.map((status) => [status, { $ref: `#/components/responses/${ERRORS[status][0]}` }] as const),
      ...Object.entries(responses).map(
        ([status, [meaning, schema, type]]) =>
          [status, { description: meaning, content: schema && contentOf(schema, type) }] as const,
      ),
    ]),
  };
}

/** The OpenAPI document of the admin API, as JSON text. */
export function openApiDocument(): string {
  const paths: Record<string, Record<string, Schema>> = {};
  for (const { name, operations } of TOPICS)
    for (const [route, operation] of Object.entries(operations)) {
      const [method = '', path = ''] = route.split(' ');
      (paths[path] ??= {})[method.toLowerCase()] = operationJson(name, path, operation);
    }
  const document = {
    openapi: '3.1.0',
    info: {
      title: 'Polymq admin API',
      version: VERSION,
      description:
        'The API behind the console and the `polymq` command. Lists leave out what the access rules hide from the client. ' +
        'An administrator may read and write every kind of channel under the name `polymq.admin`. ' +
        'Responses may get more fields in later versions.',
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
    },
    servers: [
      { url: '/', description: 'The broker that serves this document.' },
      { url: 'http://localhost:8080', description: 'A local broker on the default port.' },
    ],
    security: [{}, { token: [] }, { clientCertificate: [] }, { clientId: [] }],
    tags: TOPICS.map(({ name, description }) => ({ name, description })),
    paths,
    components: {
      securitySchemes: {
        token: {
          type: 'http',
          scheme: 'bearer',
          bearerFormat: 'JWT',
          description:
            'Required on a broker with logins. The `ClientID` claim is the identity in access rules.',
        },
        clientCertificate: {
          type: 'mutualTLS',
          description:
            'With SECURITY_CA_FILENAME. Its common name is the identity, unless the client sends a token.',
        },
        clientId: {
          type: 'apiKey',
          in: 'header',
          name: 'x-client-id',
          description: 'Without authentication, the identity that the client claims. It is not verified.',
        },
      },
      responses: Object.fromEntries(
        Object.values(ERRORS).map(([name, description]) => [
          name,
          { description, content: contentOf('Error') },
        ]),
      ),
      schemas: Object.fromEntries(
        Object.entries({ ...REQUEST_SCHEMAS, ...RESPONSE_SCHEMAS }).sort(([a], [b]) => (a < b ? -1 : 1)),
      ),
    },
  };
  return `${JSON.stringify(document, undefined, 2)}\n`;
}
