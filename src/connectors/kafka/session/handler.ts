import type { ProtocolClient } from '../../kit/access/clients.ts';
import type { Shared } from '../shared.ts';
import type { ApiName, Requests, Responses } from '../wire/codec.ts';
import type { Connection } from './connection.ts';
import type { RequestRights } from './rights.ts';

export interface OpenCall {
  readonly version: number;
  /** The `client.id` in the request's header. */
  readonly clientId: string;
  readonly connection: Connection;
  readonly shared: Shared;
}

export interface Call extends OpenCall {
  /** Checks the access rules. */
  readonly client: ProtocolClient;
  readonly rights: RequestRights;
}

/** Undefined: the request gets no response. An error closes the connection, so a handler turns the expected ones into codes. */
type Result<Name extends ApiName> = Responses[Name] | undefined | Promise<Responses[Name] | undefined>;

interface Versions {
  /** The lowest and the highest version that ApiVersions offers. */
  readonly versions: readonly [min: number, max: number];
}

export interface Handler<Name extends ApiName> extends Versions {
  /**
   * It may start while earlier such requests of its connection still wait, and it runs even if the client has left since sending it. It
   * must do in its first tick whatever has to happen in order. Any other request runs alone. `locally` is for a request that may be
   * forwarded to another node, which would not keep the order.
   */
  readonly isPipelined?: true | 'locally';
  handle(request: Requests[Name], call: Call): Result<Name>;
}

/** For the requests that a client sends before it has logged in. */
export interface OpenHandler<Name extends ApiName> extends Versions {
  handleOpen(request: Requests[Name], call: OpenCall): Result<Name>;
}

export type Handlers = { readonly [Name in ApiName]?: Handler<Name> | OpenHandler<Name> };
