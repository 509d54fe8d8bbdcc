import type { PortOf } from '../support/stored-samples/contents.ts';

/** A listener, a method and a path, then the JSON body if there is one. */
export type Call = readonly [listener: string, request: string, body?: object | undefined];

/** The administrator that a broker with users declares. A broker without users ignores its token. */
export const ADMIN = { name: 'admin', admin: true, password: 'a-password-for-tests' };

export async function call(
  portOf: PortOf,
  [listener, request, body]: Call,
  token = `${ADMIN.name}~${ADMIN.password}`,
): Promise<{ status: number; body: unknown }> {
  const [method = '', path = ''] = request.split(' ');
  const answer = await fetch(`http://127.0.0.1:${portOf(listener)}${path}`, {
    method,
    headers: {
      ...(body && { 'content-type': 'application/json' }),
      ...(['api', 'schema-registry'].includes(listener) && { authorization: `Bearer ${token}` }),
      ...(listener === 'amqp-management' && { authorization: `Basic ${btoa('guest:guest')}` }),
    },
    ...(body && { body: JSON.stringify(body) }),
  });
  const text = await answer.text();
  return { status: answer.status, body: /^[{[]/.test(text) ? JSON.parse(text) : text };
}

/** Like `call`, but gives the body, and rejects unless the call succeeded. */
export async function ask(portOf: PortOf, asked: Call): Promise<unknown> {
  const { status, body } = await call(portOf, asked);
  if (status >= 300) throw new Error(`${asked[1]}: ${status} ${JSON.stringify(body)}`);
  return body;
}

export async function createResource(portOf: PortOf, kind: string, definition: object): Promise<void> {
  await ask(portOf, ['api', `POST /api/v1/resources/${kind}`, definition]);
}

export async function browse(portOf: PortOf, queue: string) {
  const answer = await ask(portOf, ['api', `GET /api/v1/queues/${queue}/browse`]);
  return (answer as { messages: { body: string; attributes: Record<string, string> }[] }).messages;
}

export async function bodiesIn(portOf: PortOf, queue: string): Promise<string[]> {
  return (await browse(portOf, queue)).map(({ body }) => body);
}
