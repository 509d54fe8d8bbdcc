import { unescape } from 'node:querystring';
import { OVER_BUDGET_TEXT } from '../../../base/body-budget.js';
import { jsonLimitFault, type JsonLimits } from '../../../base/json-limits.js';
import { browserGuard, type GetKind } from '../../kit/browser-guard.js';
import { inOrder } from '../../kit/head-step.js';
import { HttpListener, DEFAULT_HTTP_LIMITS } from '../../kit/http-listener.js';
import type { HttpExchange } from '../../kit/http-listener.js';
import type { Identity } from '../access/access-policy.js';
import { allRoutes } from './all-routes.js';
import type { Api } from './api.js';
import { badRequest, HttpError, httpErrorOf, notAuthorised, notFound } from './http-error.js';
import { Input, parseInput } from './json-input.js';
import type { ApiAnswer } from './routes.js';
import { RouteTable } from './routes.js';

/** Definitions files and messages come as one body. */
const BODY_BYTES_MAX = 128 * 1024 * 1024;
/** Definitions describe a whole broker; every other request describes one thing. */
const DEFINITIONS_JSON_LIMITS: JsonLimits = { valuesMax: 5_000_000, containersMax: 1_000_000 };
const JSON_LIMITS: JsonLimits = { valuesMax: 10_000, containersMax: 10_000 };

const JSON_TYPE = ['Content-Type', 'application/json'];
const CHALLENGE = ['WWW-Authenticate', 'Basic realm="RabbitMQ Management"'];
const NO_INPUT = new Input({});

interface Login {
  readonly user: string;
  readonly password: string;
}

/** RabbitMQ's first user. */
const DEFAULT_LOGIN: Login = { user: 'guest', password: 'guest' };

/** The management API: RabbitMQ's paths and answers below `/api`. */
export class ManagementServer {
  readonly #api: Api;
  readonly #routes: RouteTable;
  /** Who sent each request, as the head step found. */
  readonly #identities = new WeakMap<HttpExchange, Identity>();
  readonly listener: HttpListener;

  constructor(api: Api, host: string, port: number) {
    this.#api = api;
    this.#routes = new RouteTable(allRoutes(api));
    const { clock, log, tls, bodies, browserOrigins } = api.context;
    const guard = browserGuard({ browserOrigins, host, log }, { kindOfGet });
    this.listener = new HttpListener({
      host,
      port,
      clock,
      log,
      tls,
      limits: { ...DEFAULT_HTTP_LIMITS, bodyBytesMax: BODY_BYTES_MAX },
      bodies,
      head: inOrder<HttpExchange>(guard, (exchange) => this.#logIn(exchange)),
      handle: (exchange) => this.#handle(exchange),
      refuseOverBudget: (exchange) => refuse(exchange, new HttpError(503, 'unavailable', OVER_BUDGET_TEXT)),
      refuseOversize: (exchange) =>
        refuse(
          exchange,
          new HttpError(
            413,
            'too_large',
            `the request body is too large: the limit is ${BODY_BYTES_MAX} bytes`,
          ),
        ),
    });
  }

  /** Checks the login before the body is read. */
  async #logIn(exchange: HttpExchange): Promise<void> {
    try {
      this.#identities.set(exchange, await this.#identityOf(loginOf(exchange.header('authorization'))));
    } catch (caught) {
      this.#fail(exchange, caught);
    }
  }

  async #handle(exchange: HttpExchange): Promise<void> {
    try {
      answer(exchange, await this.#answerOf(exchange));
    } catch (caught) {
      this.#fail(exchange, caught);
    }
  }

  #fail(exchange: HttpExchange, caught: unknown): void {
    const error = httpErrorOf(caught);
    if (error.status === 500) {
      this.#api.context.log.error('Internal error in an AMQP management API request', {
        error: error.cause ?? caught,
      });
    }
    refuse(exchange, error);
  }

  async #answerOf(exchange: HttpExchange): Promise<ApiAnswer> {
    const login = loginOf(exchange.header('authorization'));
    const identity = this.#identities.get(exchange);
    if (identity === undefined) throw notAuthorised('Login failed');
    const [path = '', query = ''] = exchange.url.split('?', 2);
    const [root, ...segments] = path
      .replace(/^\/+|(?<!\/)\/+$/g, '')
      .split('/')
      .map(decodeURIComponent);
    if (root !== 'api') throw notFound();
    const method = exchange.method === 'HEAD' ? 'GET' : exchange.method;
    const found = this.#routes.find(method, segments);
    if ('allowed' in found) {
      if (found.allowed.length === 0) throw notFound();
      throw new HttpError(405, 'method_not_allowed', `use ${found.allowed.join(' or ')}`);
    }
    if (method === 'GET') await this.#api.recount(segments, identity);
    else if (segments[0] === 'definitions') {
      // Only those who may import definitions get the larger limits.
      this.#api.requireAdministrator(identity);
      requireWithin(exchange.body, DEFINITIONS_JSON_LIMITS);
    } else requireWithin(exchange.body, JSON_LIMITS);
    return found.route.handler({
      method,
      identity,
      password: login?.password ?? DEFAULT_LOGIN.password,
      parameters: found.parameters,
      query: new URLSearchParams(query),
      input:
        method === 'GET'
          ? NO_INPUT
          : new Input(
              await (found.route.parse ?? parseInput)(exchange.body, exchange.header('content-type')),
            ),
      headers: { reason: exchange.header('x-reason') },
    });
  }

  /** Without any user nobody is checked, and nobody has to say who they are. */
  async #identityOf(login: Login | undefined): Promise<Identity> {
    const { access } = this.#api.context;
    if (login === undefined && access.enforced) throw notAuthorised('Login failed');
    return this.#admitted(await access.login({ mechanism: 'PLAIN', ...(login ?? DEFAULT_LOGIN) }));
  }

  #admitted(identity: Identity | undefined): Identity {
    const admitted = identity && this.#api.admitted(identity);
    if (admitted === undefined) throw notAuthorised('Login failed');
    return admitted;
  }
}

function requireWithin(body: Buffer, limits: JsonLimits): void {
  const fault = jsonLimitFault(body.toString('latin1'), limits);
  if (fault !== undefined) throw badRequest(fault);
}

/** The aliveness test declares a queue and publishes to it. Every other GET only reads. */
function kindOfGet(url: string): GetKind {
  return unescape(url).includes('aliveness-test') ? 'action' : 'read';
}

/** Who asks, by HTTP's basic authentication (RFC 7617). */
function loginOf(authorization: string | undefined): Login | undefined {
  const [, encoded = ''] = /^basic +(\S+)$/i.exec(authorization ?? '') ?? [];
  const login = Buffer.from(encoded, 'base64').toString('utf8');
  const colon = login.indexOf(':');
  return colon < 1 ? undefined : { user: login.slice(0, colon), password: login.slice(colon + 1) };
}

function answer(exchange: HttpExchange, { status, body, headers = [] }: ApiAnswer): void {
  if (body === undefined) exchange.reply(status ?? 204, headers, '');
  else exchange.reply(status ?? 200, [...JSON_TYPE, ...headers], JSON.stringify(body));
}

function refuse(exchange: HttpExchange, error: HttpError): void {
  const body = JSON.stringify({ error: error.word, reason: error.message });
  const headers = error.status === 401 ? [...JSON_TYPE, ...CHALLENGE] : JSON_TYPE;
  exchange.reply(error.status, headers, body);
}
