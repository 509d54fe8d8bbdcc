import type { Socket } from 'node:net';
import { OVER_BUDGET_TEXT } from '../../../../base/body-budget.ts';
import { BrokerError, type ErrorKind } from '../../../../core/errors.ts';
import { browserGuard } from '../../../../transport/browser-guard/guard.ts';
import { inOrder } from '../../../../transport/http/head-step.ts';
import type { HttpExchange } from '../../../../transport/http1/exchange.ts';
import { DEFAULT_HTTP_LIMITS } from '../../../../transport/http1/limits.ts';
import { Http1Server } from '../../../../transport/http1/server.ts';
import type { ProtocolClient } from '../../../kit/access/clients.ts';
import { tokenOf } from '../../../kit/access/identity.ts';
import type { Credentials } from '../../../kit/access/logins.ts';
import type { OpenSession, PortContext, SessionContext } from '../../../kit/hosting/protocol.ts';
import { peerSession } from '../../../kit/hosting/sessions.ts';
import { cut } from '../../../kit/refusals/excerpt.ts';
import type { Shared } from '../../shared.ts';
import { RegistryCode, RegistryError } from '../errors.ts';
import { FORMAT_LIMITS } from '../formats/limits.ts';
import { tooLarge } from '../store/candidate.ts';
import type { SchemaStore } from '../store/schema-store.ts';
import { BareText, Call } from './call.ts';
import { findRoute } from './routes/index.ts';

/** The largest schema, with room for its escapes in JSON. */
const BODY_BYTES_MAX = 2 * FORMAT_LIMITS.schemaBytesMax;
const CONTENT_TYPE = 'application/vnd.schemaregistry.v1+json';
const ACCEPTED_TYPES = /^application\/(vnd\.schemaregistry(\.v1)?\+json|json|octet-stream)\s*(;|$)/i;

const CODES: Partial<Record<ErrorKind, RegistryCode>> = {
  unauthenticated: RegistryCode.UNAUTHENTICATED,
  forbidden: RegistryCode.FORBIDDEN,
  limit: RegistryCode.NOT_PERMITTED,
  unavailable: RegistryCode.UNAVAILABLE,
  draining: RegistryCode.UNAVAILABLE,
};

export async function registrySessions(shared: Shared, port: PortContext): Promise<OpenSession> {
  const server = new RegistryServer(shared, await shared.schemaRegistry.openStore(), port);
  return (context) => peerSession(context, server.serve(context));
}

/** The registry's port. Every request brings its own credentials, which are checked before its body is read. */
class RegistryServer {
  readonly #shared: Shared;
  readonly #store: SchemaStore;
  readonly #port: PortContext;
  readonly #http: Http1Server;
  readonly #sessions = new WeakMap<Socket, SessionContext>();
  readonly #clients = new WeakMap<HttpExchange, ProtocolClient>();

  constructor(shared: Shared, store: SchemaStore, port: PortContext) {
    this.#shared = shared;
    this.#store = store;
    this.#port = port;
    this.#http = new Http1Server({
      limits: { ...DEFAULT_HTTP_LIMITS, bodyBytesMax: BODY_BYTES_MAX },
      clock: port.clock,
      log: port.log,
      bodies: port.bodies,
      head: inOrder<HttpExchange>(browserGuard(port, { kindOfGet: () => 'read' }), (exchange) =>
        this.#logIn(exchange).catch((error: unknown) => this.#refuse(exchange, error)),
      ),
      handle: (exchange) => this.#answer(exchange).catch((error: unknown) => this.#refuse(exchange, error)),
      refuseOversize: (exchange) => this.#refuse(exchange, tooLarge()),
      refuseOverBudget: (exchange) =>
        this.#refuse(exchange, new BrokerError('unavailable', OVER_BUDGET_TEXT)),
    });
  }

  serve(context: SessionContext): ReturnType<Http1Server['serve']> {
    this.#sessions.set(context.socket, context);
    return this.#http.serve(context.socket);
  }

  /** Kafka's own users guard this port as they guard Kafka's. */
  async #logIn(exchange: HttpExchange): Promise<void> {
    const { users, schemaRegistry } = this.#shared;
    const { logIn, isLoginRequired } = this.#sessions.get(exchange.socket) as SessionContext;
    schemaRegistry.counters.requests++;
    const credentials = this.#credentialsIn(exchange.header('authorization') ?? '');
    this.#clients.set(
      exchange,
      await logIn({ ...credentials, needsProof: isLoginRequired || !users.isEmpty }),
    );
  }

  #credentialsIn(authorization: string): Credentials {
    const basic = /^basic +(\S+)$/i.exec(authorization)?.[1];
    if (basic === undefined) return { token: tokenOf(authorization) };
    const [name = '', ...password] = Buffer.from(basic, 'base64').toString().split(':');
    const credentials = this.#shared.users.withPassword(name, password.join(':'));
    return { ...credentials, claimedId: cut(credentials.claimedId ?? '') };
  }

  async #answer(exchange: HttpExchange): Promise<void> {
    const { method, url, body } = exchange;
    const queryStart = url.includes('?') ? url.indexOf('?') : url.length;
    const { handler, context, segments } = findRoute(method, url.slice(0, queryStart));
    const type = exchange.header('content-type') ?? CONTENT_TYPE;
    if (body.length > 0 && !ACCEPTED_TYPES.test(type))
      throw new RegistryError(
        RegistryCode.UNSUPPORTED_MEDIA_TYPE,
        `The Content-Type must be ${CONTENT_TYPE} or application/json, and not ${cut(type)}.`,
      );
    await this.#shared.current();
    if (exchange.slice.isSpent()) await exchange.slice.next();
    const client = this.#clients.get(exchange) as ProtocolClient;
    const query = new URLSearchParams(url.slice(queryStart));
    const answer: unknown = await handler(
      new Call({
        client,
        store: this.#store,
        clusterId: this.#shared.config.clusterId,
        context,
        segments,
        query,
        body,
      }),
    );
    exchange.reply(
      200,
      ['Content-Type', contentTypeFor(exchange)],
      answer instanceof BareText ? answer.text : JSON.stringify(answer),
    );
  }

  #refuse(exchange: HttpExchange, caught: unknown): void {
    const { code, status, message } = registryErrorOf(caught);
    const { counters } = this.#shared.schemaRegistry;
    if (status !== 404) counters.errors++;
    if (code === RegistryCode.INCOMPATIBLE) counters.incompatible++;
    if (code === RegistryCode.STORE_FAILED)
      this.#port.log.error('Internal error in a schema registry request', { error: caught });
    const headers = ['Content-Type', contentTypeFor(exchange)];
    if (status === 401) headers.push('WWW-Authenticate', 'Basic realm="Polymq schema registry"');
    exchange.reply(status, headers, JSON.stringify({ error_code: code, message }));
  }
}

function registryErrorOf(caught: unknown): RegistryError {
  if (caught instanceof RegistryError) return caught;
  const { kind, message } = BrokerError.from(caught);
  return new RegistryError(CODES[kind] ?? RegistryCode.STORE_FAILED, message);
}

function contentTypeFor(exchange: HttpExchange): string {
  const accept = exchange.header('accept') ?? '';
  if (accept.includes(CONTENT_TYPE)) return CONTENT_TYPE;
  return /application\/(vnd\.schemaregistry\+)?json/.exec(accept)?.[0] ?? CONTENT_TYPE;
}
