import { readFileSync } from 'node:fs';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { expect } from 'vitest';
import { OPENAPI_FILE } from '../../../src/ops/api/openapi.ts';

interface Content {
  readonly $ref?: string;
  readonly content?: Readonly<Record<string, { readonly schema: object }>>;
}

interface Operation {
  readonly parameters?: readonly { readonly name: string; readonly in: string; readonly schema: object }[];
  readonly requestBody?: Content;
  readonly responses: Readonly<Record<string, Content>>;
}

export const OPENAPI_TEXT = readFileSync(OPENAPI_FILE, 'utf8');

/** The document allows responses to get more fields. Here they may not, so that a field that it lacks is noticed. */
const document = JSON.parse(OPENAPI_TEXT, (_name, value: Record<string, unknown> | null) =>
  value?.['type'] === 'object' && 'properties' in value ? { additionalProperties: false, ...value } : value,
) as { paths: Record<string, Record<string, Operation>>; components: { responses: Record<string, Content> } };

/** By method and path, such as `GET /api/v1/queues/{channel}`. */
export const OPERATIONS = new Map(
  Object.entries(document.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => [`${method.toUpperCase()} ${path}`, operation]),
  ),
);

const ajv = new Ajv2020({ strict: false, validateFormats: false, validateSchema: false, inlineRefs: false });
ajv.addSchema({ components: document.components }, 'api');

function expectValid(schema: object | undefined, value: unknown, what: string): void {
  expect(schema, `${what} is not documented`).toBeDefined();
  const validate = ajv.compile(JSON.parse(JSON.stringify(schema).replaceAll('"#/', '"api#/')) as object);
  const errors = validate(value) ? [] : validate.errors;
  expect(errors, `${what}: ${JSON.stringify(value)}`).toEqual([]);
}

export interface Call {
  /** The values of the path's parameters, in order. */
  readonly path?: readonly string[];
  readonly query?: Readonly<Record<string, string | number | readonly string[]>>;
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
  /** Runs between the head and the body of the response. */
  readonly meanwhile?: () => Promise<unknown>;
}

/** Calls an operation, and checks the request, the status and the response against the OpenAPI document. */
export async function callDocumented<T>(
  api: string,
  route: string,
  status: number,
  call: Call = {},
): Promise<T> {
  const { parameters = [], requestBody, responses = {} } = OPERATIONS.get(route) ?? {};
  const [method = '', template = ''] = route.split(' ');
  const values = [...(call.path ?? [])];
  const url = new URL(
    template.replaceAll(/\{\w+\}/g, () => encodeURIComponent(values.shift() ?? '')),
    api,
  );
  for (const [name, value] of Object.entries(call.query ?? {})) {
    expectValid(
      parameters.find((one) => one.in === 'query' && one.name === name)?.schema,
      value,
      `${route} ${name}`,
    );
    url.searchParams.set(name, String(value));
  }
  if (call.body !== undefined)
    expectValid(requestBody?.content?.['application/json']?.schema, call.body, route);

  const response = await fetch(url, {
    method,
    headers: { ...call.headers, ...(call.body && { 'content-type': 'application/json' }) },
    ...(call.body && { body: JSON.stringify(call.body) }),
  });
  await call.meanwhile?.();
  const type = response.headers.get('content-type')?.split(';')[0] ?? '';
  const text = type === 'application/x-ndjson' ? await firstLine(response) : await response.text();
  expect(response.status, `${route}: ${text}`).toBe(status);
  const documented = responses[status];
  expect(documented, `${route} does not document ${status}`).toBeDefined();
  const { content } =
    document.components.responses[documented?.$ref?.split('/').at(-1) ?? ''] ?? documented ?? {};
  const body: unknown = type.endsWith('json') ? JSON.parse(text) : text;
  if (content === undefined) expect(text).toBe('');
  else expectValid(content[type]?.schema, body, `${route} ${status}`);
  return body as T;
}

async function firstLine({ body }: Response): Promise<string> {
  let text = '';
  for await (const chunk of body ?? []) {
    text = (text + Buffer.from(chunk as Uint8Array).toString()).trimStart();
    if (text.includes('\n')) break;
  }
  return text.split('\n')[0] ?? '';
}
