/** HTTP on the Service Bus port: the management API, the health check, and upgrades to WebSockets. */
import type { Socket } from 'node:net';
import { OVER_BUDGET_TEXT } from '../../../base/body-budget.ts';
import { browserGuard } from '../../../transport/browser-guard/guard.ts';
import type { ServerContext, SessionContext } from '../../kit/hosting/protocol.ts';
import { inOrder } from '../../../transport/http/head-step.ts';
import { DEFAULT_HTTP_LIMITS } from '../../../transport/http1/limits.ts';
import type { HttpExchange } from '../../../transport/http1/exchange.ts';
import { Http1Server } from '../../../transport/http1/server.ts';
import type { PeerConnection } from '../../../transport/net/tcp-listener.ts';
import { isSecure } from '../../../transport/net/tls-gate.ts';
import { grantOf } from '../access/grants.ts';
import type { Answer } from '../atom/call.ts';
import { operationOf } from '../atom/routes.ts';
import { element, elements } from '../atom/xml.ts';
import { ServiceBusError, serviceBusErrorOf, badArgument } from '../errors.ts';
import type { Shared } from '../shared.ts';

export const BODY_BYTES_MAX = 256 * 1024;
const WEB_SOCKET_PATH = /^\/+(\$|%24)servicebus\/websocket\/?(\?|$)/i;
const HOST = /^([\w.-]{1,255}|\[[\da-f:.]{2,45}\])(:\d{1,5})?$/i;

/** What the server needs from one connection. */
export interface HttpPeer {
  readonly shared: Shared;
  readonly logIn: SessionContext['logIn'];
  /** Takes the connection over for AMQP. */
  readonly upgrade: (exchange: HttpExchange) => void;
}

function partsOf(url: string): { readonly path: string; readonly query: URLSearchParams } {
  const mark = url.includes('?') ? url.indexOf('?') : url.length;
  try {
    const segments = decodeURIComponent(url.slice(0, mark)).split('/');
    return {
      path: segments.filter((segment) => segment !== '').join('/'),
      query: new URLSearchParams(url.slice(mark)),
    };
  } catch {
    throw badArgument("The request's path has an invalid percent-encoding.");
  }
}

export class HttpServer {
  readonly #context: ServerContext;
  readonly #server: Http1Server;
  readonly #peers = new WeakMap<Socket, HttpPeer>();
  /** What to do with each request whose head has passed the checks. */
  readonly #admitted = new WeakMap<HttpExchange, () => Promise<Answer> | undefined>();

  constructor(context: ServerContext) {
    const { clock, log, bodies } = context;
    this.#context = context;
    const guard = browserGuard(context, { kindOfGet: () => 'read' });
    this.#server = new Http1Server({
      limits: { ...DEFAULT_HTTP_LIMITS, bodyBytesMax: BODY_BYTES_MAX },
      clock,
      log,
      bodies,
      head: inOrder<HttpExchange>(guard, (exchange) =>
        this.#admit(exchange).catch((error: unknown) => this.#refuse(exchange, error)),
      ),
      handle: (exchange) => this.#answer(exchange).catch((error: unknown) => this.#refuse(exchange, error)),
      refuseOversize: (exchange) =>
        this.#refuse(exchange, badArgument(`The request's body is larger than ${BODY_BYTES_MAX} bytes.`)),
      refuseOverBudget: (exchange) =>
        this.#refuse(exchange, new ServiceBusError('com.microsoft:server-busy', OVER_BUDGET_TEXT)),
    });
  }

  /** `head` is what has been read from the socket already. */
  serve(socket: Socket, head: Buffer, peer: HttpPeer): PeerConnection {
    this.#peers.set(socket, peer);
    return this.#server.serve(socket, head);
  }

  /** Checks the token before the body is read. */
  async #admit(exchange: HttpExchange): Promise<void> {
    const { shared, logIn, upgrade } = this.#peers.get(exchange.socket) as HttpPeer;
    if (WEB_SOCKET_PATH.test(exchange.url)) {
      exchange.refuseAbove(0, () =>
        this.#refuse(exchange, badArgument('A WebSocket handshake has no body.')),
      );
      this.#admitted.set(exchange, () => {
        upgrade(exchange);
        return undefined;
      });
      return;
    }
    const { path, query } = partsOf(exchange.url);
    // SDKs always give a version, so a queue may be called `health` too.
    if (path === 'health' && !query.has('api-version') && ['GET', 'HEAD'].includes(exchange.method)) {
      await replyWithHealth(exchange, shared);
      return;
    }
    const grant = await grantOf(shared.keys, logIn, exchange.header('authorization') ?? '');
    await shared.current();
    const run = operationOf(exchange.method, { path, ...grant });
    const { clock, ids } = this.#context;
    const host = HOST.exec(exchange.header('host') ?? '')?.[0] ?? 'localhost';
    const scheme = isSecure(exchange.socket) ? 'https' : 'http';
    const header = (name: string): string | undefined => exchange.header(name);
    this.#admitted.set(exchange, () =>
      run({
        ...grant,
        shared,
        ids,
        scheme,
        host,
        path,
        query,
        header,
        body: exchange.body,
        now: clock.now(),
      }),
    );
  }

  async #answer(exchange: HttpExchange): Promise<void> {
    const answer = await this.#admitted.get(exchange)?.();
    if (answer === undefined) return;
    const { status, xml = '' } = answer;
    const type = `application/atom+xml;type=${xml.startsWith('<feed') ? 'feed' : 'entry'};charset=utf-8`;
    exchange.reply(status, xml === '' ? [] : ['Content-Type', type, 'Cache-Control', 'no-store'], xml);
  }

  #refuse(exchange: HttpExchange, caught: unknown): void {
    const { status, kind, message } = serviceBusErrorOf(caught);
    if (kind === 'internal')
      this.#context.log.error('Internal error in a Service Bus management request', { error: caught });
    const body = element('Error', elements({ Code: status, Detail: message }));
    exchange.reply(status, ['Content-Type', 'application/xml; charset=utf-8'], body);
  }
}

/** The emulator's health check, which Testcontainers waits for. */
async function replyWithHealth(exchange: HttpExchange, shared: Shared): Promise<void> {
  const reply = (code: number, status: string, message: string): void =>
    exchange.reply(code, ['Content-Type', 'application/json'], JSON.stringify({ status, message }));
  try {
    await shared.current();
    reply(200, 'healthy', 'Service Bus is ready.');
  } catch {
    reply(503, 'unhealthy', 'This node cannot reach the rest of its cluster.');
  }
}
