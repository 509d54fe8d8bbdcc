import type {
  FastifyInstance,
  FastifyReply,
  FastifyRequest,
  RouteGenericInterface,
  RouteShorthandOptions,
} from 'fastify';
import { unescape } from 'node:querystring';
import { attemptAs } from '../../../connectors/kit/access/attempted.ts';
import { authorize, type Declaration } from '../../../connectors/kit/access/declarations.ts';
import type { ApiClients } from '../requests/clients.ts';
import { ADMIN_RIGHTS, type AdminCall } from './rights.ts';

type PathOf<Route, Start extends string> = Route extends `${Start}${infer Path}` ? Path : never;
type Handler<Shape extends RouteGenericInterface> = (
  request: FastifyRequest<Shape>,
  reply: FastifyReply,
) => unknown;

interface AddRoute<Path> {
  <Shape extends RouteGenericInterface>(path: Path, handler: Handler<Shape>): unknown;
  <Shape extends RouteGenericInterface>(
    path: Path,
    options: RouteShorthandOptions,
    handler: Handler<Shape>,
  ): unknown;
}

/** Fastify as the modules with routes get it. A route that `ADMIN_RIGHTS` lacks does not compile. */
export type Routes<Prefix extends string = ''> = {
  readonly [Method in 'get' | 'post' | 'put' | 'patch' | 'delete']: AddRoute<
    PathOf<keyof typeof ADMIN_RIGHTS, `${Uppercase<Method>} ${Prefix}`>
  >;
};

/** In a cluster, these are checked against the latest aliases, owners and users. */
const NEEDS_CATALOG = /^\/api\/v1\/(?:queues|logs|users)\b/;

/** Puts each route that is added from now on behind its declaration. */
export function enforceDeclarations(app: FastifyInstance, clients: ApiClients, hasRules: boolean): void {
  const table: Readonly<Record<string, Declaration<AdminCall>>> = ADMIN_RIGHTS;
  app.addHook('onRoute', (route) => {
    const { url, handler } = route;
    const method = route.method === 'HEAD' ? 'GET' : String(route.method);
    const rights = table[`${method} ${url}`];
    if (rights === undefined) throw new Error(`The route ${method} ${url} is missing in ADMIN_RIGHTS`);
    const hasCheck = typeof rights.needs === 'function';
    const isDelegated = typeof rights.needs !== 'function' && rights.needs.isDelegated === true;
    if (!hasRules || (!hasCheck && !isDelegated && rights.audit === 'none')) return;
    route.handler = (request, reply) => {
      const client = clients.clientOf(request);
      const path = unescape(request.url.replace(/\?.*/, ''));
      const detail = (): string | undefined => {
        const more = rights.detail === undefined ? '' : rights.detail(request);
        return more === undefined ? undefined : `${path} ${more}`.trimEnd();
      };
      return attemptAs(`${method} ${path}`, async () => {
        if (hasCheck && NEEDS_CATALOG.test(url)) await client.broker.refresh([]);
        const audit = authorize(client, method, { ...rights, detail }, request);
        const answer = await handler.call(app, request, reply);
        audit?.();
        return answer;
      });
    };
  });
}
