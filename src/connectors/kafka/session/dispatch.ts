import { ANONYMOUS } from '../../kit/access/identity.js';
import type { Shared } from '../shared.js';
import {
  APIS,
  decodeRequest,
  encodeResponse,
  readRequestHeader,
  type Api,
  type ApiName,
  type RequestHeader,
} from '../wire/codec.js';
import { ErrorCode, MalformedRequest } from '../wire/errors.js';
import type { Connection } from './connection.js';
import type { Handler, Handlers, OpenHandler } from './handler.js';

/** A request whose header has been read. */
export interface Incoming {
  readonly bytes: number;
  readonly isPipelined: boolean;
  /** Resolves with the response, or with undefined if there is none. */
  run(): Promise<Uint8Array[] | undefined>;
}

/** Finds the handler of a request. Throws MalformedRequest for a key or a version that was not offered. */
export function incomingOf(
  frame: Buffer,
  connection: Connection,
  shared: Shared,
  handlers: Handlers,
): Incoming {
  const header = readRequestHeader(frame);
  const { api, apiKey, apiVersion: version } = header;
  const handler = api && (handlers[api.name] as Handler<ApiName> | OpenHandler<ApiName> | undefined);
  if (api === undefined || handler === undefined)
    throw new MalformedRequest(`Requests with the key ${apiKey} are not supported`);
  const [minVersion, maxVersion] = handler.versions;
  const bytes = frame.length;
  if (version >= minVersion && version <= maxVersion) {
    // A login would take several ticks, during which a later request could overtake this one.
    const isPipelined =
      'handle' in handler && handler.isPipelined === true && connection.client !== undefined;
    return { bytes, isPipelined, run: () => run({ ...header, api }, handler, connection, shared) };
  }
  if (api.name !== 'ApiVersions')
    throw new MalformedRequest(`Version ${version} of ${api.name} is not supported`);
  // The client learns from this, in the layout of version 0, which version to try next.
  const refusal = { errorCode: ErrorCode.UNSUPPORTED_VERSION, apiKeys: [{ apiKey, minVersion, maxVersion }] };
  return {
    bytes,
    isPipelined: false,
    run: async () => encodeResponse(APIS.ApiVersions, 0, header.correlationId, refusal),
  };
}

async function run(
  { api, apiVersion: version, correlationId, body, ...header }: RequestHeader & { readonly api: Api },
  handler: Handler<ApiName> | OpenHandler<ApiName>,
  connection: Connection,
  shared: Shared,
): Promise<Uint8Array[] | undefined> {
  const clientId = (connection.clientId = header.clientId ?? '');
  shared.counters.requests_total++;
  let response;
  if ('handleOpen' in handler) {
    response = await handler.handleOpen(decodeRequest(api, version, body), {
      version,
      clientId,
      connection,
      shared,
    });
  } else {
    const client = (connection.client ??= await connection.context.logIn({
      claimedId: clientId || ANONYMOUS,
    }));
    // A pipelined request must not wait here, so its handler copes with a registry that lags.
    if (handler.isPipelined !== true) await shared.current();
    response = await handler.handle(decodeRequest(api, version, body), {
      version,
      clientId,
      connection,
      shared,
      client,
    });
  }
  return response && encodeResponse(api, version, correlationId, response);
}
