import type { FastifyError, FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { Listing } from './views/lists.ts';
import { clientFor } from '../access/access-policy.ts';
import { inSlices, runInSlices } from '../../../base/slices.ts';
import { BrokerError } from '../../../core/errors.ts';
import { countRequestBodies } from '../../../transport/api/body-budget.ts';
import { createFastify } from '../../../transport/api/fastify.ts';
import { allRoutes } from './routes/index.ts';
import type { Api } from './api.ts';
import { badRequest, HttpError, httpErrorOf, notAuthorised, notFound } from './http-error.ts';
import { parseBody } from './json-input.ts';
import type { ApiAnswer, ApiCall, Route } from './routes/route.ts';
import { originOfSocket } from '../../../transport/net/consumer-connection.ts';

/** Definitions files and messages come as one body. */
const BODY_BYTES_MAX = 128 * 1024 * 1024;
/** Longer than any name, with every byte escaped. */
const PATH_PART_MAX = 8192;
const METHODS = ['GET', 'PUT', 'POST', 'DELETE'];
const CHALLENGE = { 'www-authenticate': 'Basic realm="RabbitMQ Management"' };
/** RabbitMQ's default user. */
const DEFAULT_LOGIN = { user: 'guest', password: 'guest' };

type Login = Pick<ApiCall, 'identity' | 'password'>;

/** The management API without a listener: RabbitMQ's paths and answers below `/api`. */
export async function managementApp(api: Api): Promise<{ readonly app: FastifyInstance }> {
  const fail = (caught: unknown, _: unknown, reply: FastifyReply): void => {
    const { status, word, message, cause } = errorOf(caught);
    if (status === 500)
      api.context.log.error('Internal error in an AMQP management API request', { error: cause ?? caught });
    send(reply, { status, body: { error: word, reason: message }, headers: status === 401 ? CHALLENGE : {} });
  };
  const app = createFastify({
    bodyLimit: BODY_BYTES_MAX,
    routerOptions: { maxParamLength: PATH_PART_MAX },
    rewriteUrl: ({ url = '' }) =>
      url.replace(/^[^?]*/, (path) => `/${path.replace(/^\/+|(?<!\/)\/+$/g, '')}`),
    frameworkErrors: fail,
  });
  app.setErrorHandler(fail);
  app.decorateRequest('login');
  // This runs before the body is read.
  app.addHook('onRequest', async (request) => {
    request.setDecorator('login', await logIn(api, request));
    if (request.is404) throw noRoute(app, request.url);
    // Clients send JSON under any content type, or under none.
    request.headers = { 'content-type': 'application/octet-stream' };
  });
  app.addContentTypeParser('application/octet-stream', { parseAs: 'buffer' }, (_, body, done) =>
    done(null, body),
  );
  countRequestBodies(app, api.context.bodies);
  // Adding all routes takes about 40 ms.
  await inSlices(allRoutes(api), (route) => {
    app.route({
      method: route.method,
      url: `/api/${route.path.map((part, i) => (part === ':' ? `:part${i}` : part)).join('/')}`,
      onRequest: (request, _, done) => {
        const { needs } = route.rights;
        // The path of a policy begins with its virtual host.
        const [vhost] = needs === 'policymaker' ? parametersOf(request) : [];
        if (typeof needs === 'string')
          api.requireTag(request.getDecorator<Login>('login').identity, needs, vhost);
        done();
      },
      handler: async (request, reply) => {
        const call = await callOf(api, route, request);
        const answer = await route.handler(call);
        audit(api, route, call, request.url);
        if (!(answer.body instanceof Listing)) return send(reply, answer);
        return send(reply, { ...answer, body: Buffer.from(await runInSlices(answer.body.toJsonText())) });
      },
    });
  });
  return { app };
}

function audit({ context }: Api, { method, rights }: Route, { identity }: Login, url: string): void {
  const client = clientFor(context.clients, identity);
  const [path = ''] = url.split('?', 1);
  if (rights.audit === 'change') client.noteChange(method, path);
  else if (rights.audit === 'read') client.noteRead(method, path);
}

/** Checks HTTP basic authentication (RFC 7617). While there are no users, credentials are optional and not checked. */
async function logIn(api: Api, { raw, headers: { authorization = '' } }: FastifyRequest): Promise<Login> {
  const { access } = api.context;
  const [, encoded = ''] = /^basic +(\S+)$/i.exec(authorization) ?? [];
  const [, user, password = ''] =
    /^([^:]+):(.*)$/s.exec(Buffer.from(encoded, 'base64').toString('utf8')) ?? [];
  if (user === undefined && access.enforced) throw notAuthorised('Login failed');
  const credentials = user === undefined ? DEFAULT_LOGIN : { user, password };
  const known = await access.login(
    { mechanism: 'PLAIN', ...credentials },
    originOfSocket(raw.socket, 'amqp-management'),
  );
  const identity = known && api.admitted(known);
  if (identity === undefined) throw notAuthorised('Login failed');
  return { identity, password: credentials.password };
}

async function callOf(
  api: Api,
  { method, path, parse = parseBody }: Route,
  request: FastifyRequest,
): Promise<ApiCall> {
  const login = request.getDecorator<Login>('login');
  const parameters = parametersOf(request);
  if (method === 'GET') await api.recount([path[0] ?? '', ...parameters], login.identity);
  const { headers } = request.raw;
  return {
    ...login,
    parameters,
    query: new URLSearchParams(request.url.split('?')[1]),
    body: await parse(
      Buffer.isBuffer(request.body) ? request.body : Buffer.alloc(0),
      headers['content-type'],
    ),
    headers: { reason: headers['x-reason']?.toString() },
  };
}

function parametersOf({ params }: FastifyRequest): readonly string[] {
  return Object.values(params as Record<string, string>);
}

function noRoute(app: FastifyInstance, url: string): HttpError {
  // `findRoute` gives null for a path without a route, although its type does not say so.
  const allowed = METHODS.filter((method) => Boolean(app.findRoute({ method, url })));
  return allowed.length === 0
    ? notFound()
    : new HttpError(405, 'method_not_allowed', `use ${allowed.join(' or ')}`);
}

function errorOf(caught: unknown): HttpError {
  // Fastify gives the status 400 to any error of a body's stream, the budget's included.
  if (caught instanceof BrokerError) return httpErrorOf(caught);
  const { statusCode, message = '' } = caught as Partial<FastifyError>;
  if (statusCode === 413)
    return new HttpError(
      413,
      'too_large',
      `the request body is too large: the limit is ${BODY_BYTES_MAX} bytes`,
    );
  return statusCode !== undefined && statusCode < 500 ? badRequest(message) : httpErrorOf(caught);
}

function send(reply: FastifyReply, { status, body, headers = {} }: ApiAnswer): FastifyReply {
  if (body === undefined)
    return reply
      .status(status ?? 204)
      .headers(headers)
      .send();
  // As bytes, so that Fastify adds no charset to the type: some clients compare it exactly.
  return reply
    .status(status ?? 200)
    .headers(headers)
    .type('application/json')
    .send(Buffer.isBuffer(body) ? body : Buffer.from(JSON.stringify(body)));
}
