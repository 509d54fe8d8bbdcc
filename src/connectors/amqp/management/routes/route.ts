import type { Table } from '../../../../input/schemas/read.ts';
import type { Identity } from '../../model/clients.ts';
import type { RouteRights } from './rights.ts';

/** One request of the management API. */
export interface ApiCall {
  readonly identity: Identity;
  readonly password: string;
  /** The decoded path segments that the route has `:` for. */
  readonly parameters: readonly string[];
  readonly query: URLSearchParams;
  /** Not validated yet: see `read`. */
  readonly body: Table;
  readonly headers: { readonly reason: string | undefined };
}

/** `status` defaults to 200, or to 204 if there is no body. */
export interface ApiAnswer {
  readonly status?: number;
  /** A Buffer holds JSON that is encoded already. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

type Handler = (call: ApiCall) => ApiAnswer | Promise<ApiAnswer>;

export interface Route {
  readonly method: string;
  /** The path segments below `/api`. `:` matches any segment. */
  readonly path: readonly string[];
  readonly handler: Handler;
  /** A user without the tag that it needs gets 401 before the body is read. */
  readonly rights: RouteRights;
  /** Default: the body is a JSON object in UTF-8. */
  readonly parse?: (body: Buffer, contentType: string | undefined) => Table | Promise<Table>;
}

export function route(method: string, path: string, rights: RouteRights, handler: Handler): Route {
  return { method, path: path.split('/'), rights, handler };
}

/** What an administrator reads is audited too, because it includes password hashes and whole definitions. */
export function adminRoute(method: string, path: string, handler: Handler): Route {
  return route(
    method,
    path,
    { needs: 'administrator', audit: method === 'GET' ? 'read' : 'change' },
    handler,
  );
}
