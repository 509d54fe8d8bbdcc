import { expect } from 'vitest';

export interface Answer {
  readonly status: number;
  readonly json: unknown;
}

export const WITH_REGISTRY = { connectors: { kafka: { schemaRegistryPort: 0 } } } as const;

/** An Avro record with these fields, each a name and a type or a whole field. */
export function record(name: string, fields: Record<string, string | object>): string {
  return JSON.stringify({
    type: 'record',
    name,
    fields: Object.entries(fields).map(([field, type]) => ({
      name: field,
      ...(typeof type === 'string' ? { type } : type),
    })),
  });
}

/** Calls a schema registry. A route is a method and a path, as in `GET /subjects`. */
export function registryAt(url: () => string, user?: string) {
  const call = async (route: string, body?: object): Promise<Answer> => {
    const [method = '', path = ''] = route.split(' ');
    const headers = {
      'content-type': 'application/vnd.schemaregistry.v1+json',
      ...(user && { authorization: `Basic ${btoa(user)}` }),
    };
    const answer = await fetch(url() + path, {
      method,
      headers,
      body: body === undefined ? null : JSON.stringify(body),
    });
    const text = await answer.text();
    return { status: answer.status, json: text.startsWith('syntax') ? text : JSON.parse(text) };
  };
  const ok = async <T = Record<string, unknown>>(route: string, body?: object): Promise<T> => {
    const answer = await call(route, body);
    expect(answer).toMatchObject({ status: 200 });
    return answer.json as T;
  };
  return {
    call,
    ok,
    /** The error's code and message. */
    refusal: async (route: string, body?: object): Promise<string> => {
      const { status, json } = await call(route, body);
      const { error_code: code, message } = json as { error_code: number; message: string };
      expect(String(code).slice(0, 3)).toBe(String(status));
      return `${code} ${message}`;
    },
    register: (subject: string, schema: string, fields: object = {}) =>
      ok<{ id: number; version: number; guid: string; schema: string }>(
        `POST /subjects/${encodeURIComponent(subject)}/versions`,
        { schema, ...fields },
      ),
  };
}
