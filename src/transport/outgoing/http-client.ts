import { Agent, request as httpRequest } from 'node:http';
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { connect, isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { realTime, type Clock } from '../../base/clock.ts';
import { nextTurn } from '../../base/turn.ts';
import { decodeUriLeniently } from '../../base/percent.ts';
import { LOOP_HEADER, OWN_PORT, STATUS_LOOP } from './own-ports.ts';
import { addressRefusal, hostOf, lookupFor, portOf, type CallRules } from './call-rules.ts';
import { ProxiedHosts } from './proxied-hosts.ts';
import { mayUseProxy, nodeProxyEnv } from './proxy.ts';
import { TlsAgent, type ConnectingOptions } from './tls-agent.ts';

export interface OutgoingHttpOptions extends CallRules {
  readonly clock: Clock;
  /** The limit on open connections to one host. */
  readonly connectionsPerHostMax: number;
  /** Certificates trusted beside the system's, in PEM. */
  readonly trusted?: string | undefined;
}

/** One POST to an external server. */
export interface OutgoingPost {
  /** `http:` or `https:`; user and password in it become basic authentication. */
  readonly url: URL;
  /** Default: POST. */
  readonly method?: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
  /** The time limit from the request's first byte to the end of the response. */
  readonly timeoutMs: number;
  /** Aborts the request. */
  readonly signal: AbortSignal;
  /** Treats the interim status 102 (Processing) as the final response. */
  readonly processingAnswers?: boolean;
  /** Asks for the response in the outcome. A longer body fails the call. Absent: the body is discarded. */
  readonly responseBytesMax?: number;
  /** Asks for `unsent` in a failed outcome, and for `sent` in an aborted one. */
  readonly reportsUnsent?: boolean;
}

export interface PostResponse {
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** The result of a POST. */
export type PostOutcome =
  | { readonly kind: 'answered'; readonly status: number; readonly response?: PostResponse }
  /**
   * There was no response. If `allowed` is false, the broker may not call the host, so a retry would fail too. With
   * `unsent`, no connection was made, so the server has not seen the request.
   */
  | { readonly kind: 'failed'; readonly reason: string; readonly allowed: boolean; readonly unsent?: boolean }
  /** `sent`: the server may have seen the request. */
  | { readonly kind: 'aborted'; readonly sent?: boolean };

type Outcome =
  | {
      readonly kind: 'answered';
      readonly status: number;
      readonly location: string | undefined;
      readonly response?: PostResponse;
    }
  | {
      readonly kind: 'failed';
      readonly reason: string;
      readonly allowed: boolean;
      /** A kept connection turned out to be closed before the request was written to it. */
      readonly stale?: boolean;
      readonly unsent?: boolean;
    }
  | Extract<PostOutcome, { readonly kind: 'aborted' }>;

/**
 * A response body that was not asked for is discarded up to this size, to keep the connection. A longer one closes the
 * connection.
 */
const ANSWER_BYTES_MAX = 64 * 1024;
const ANSWER_HEADER_BYTES_MAX = 16 * 1024;
/** Redirects are followed on the same scheme, host and port only. */
const REDIRECTS_MAX = 3;
const STATUS_PROCESSING = 102;
/**
 * Shorter than common servers keep an idle connection (2 seconds for Gunicorn). A request that crosses the server's close counts as
 * failed, because it cannot be told from one that the server has read.
 */
const IDLE_CONNECTION_MS = 1_000;
const PROBE_MS = 5_000;

/**
 * Posts to hosts on an allow-list, with keep-alive. Every resolved address is checked, so a host name cannot lead to a
 * forbidden address. It uses a proxy if Node's own requests do (ADR-0111).
 */
export class OutgoingHttp {
  readonly #options: OutgoingHttpOptions;
  readonly #plain: Agent;
  readonly #tls: TlsAgent;
  readonly #proxyEnv = nodeProxyEnv();
  readonly #proxied: ProxiedHosts;
  /** The sockets that have been given to a request before. */
  readonly #used = new WeakSet<Duplex>();

  constructor(options: OutgoingHttpOptions) {
    this.#options = options;
    this.#proxied = new ProxiedHosts(options, options.clock);
    const pool = {
      keepAlive: true,
      maxSockets: options.connectionsPerHostMax,
      maxFreeSockets: 8,
      timeout: IDLE_CONNECTION_MS,
      proxyEnv: this.#proxyEnv,
    };
    this.#plain = new Agent(pool);
    this.#tls = new TlsAgent({ ...pool, ...(options.trusted !== undefined && { ca: options.trusted }) });
  }

  /** Closes idle connections; those in use close when their call ends. */
  close(): void {
    this.#plain.destroy();
    this.#tls.destroy();
  }

  /** Never rejects. */
  post(post: OutgoingPost): Promise<PostOutcome> {
    const outcome = this.#follow(post);
    this.#options.clock.track?.(outcome);
    return outcome;
  }

  async #follow(post: OutgoingPost): Promise<PostOutcome> {
    let { url } = post;
    // A redirect stays on the same host and port, so one check is enough.
    const unsent = mayUseProxy(url, this.#proxyEnv) ? await this.#checkForProxy(post) : undefined;
    if (unsent !== undefined) return post.reportsUnsent === true ? withProgress(unsent, false) : unsent;
    for (let redirects = 0; ; redirects++) {
      let outcome = await this.#once({ ...post, url });
      // Each stale connection leaves the pool, so this ends with a new connection at the latest.
      while (outcome.kind === 'failed' && outcome.stale === true)
        outcome = await this.#once({ ...post, url });
      if (outcome.kind !== 'answered' || outcome.location === undefined) return outcome;
      const next = URL.canParse(outcome.location, url.href) ? new URL(outcome.location, url.href) : undefined;
      if (next === undefined || next.origin !== url.origin || redirects >= REDIRECTS_MAX) {
        return {
          kind: 'failed',
          reason: `redirected (${outcome.status}) to another origin, to an invalid URL or too many times`,
          allowed: true,
        };
      }
      url = next;
    }
  }

  /** The outcome of a request that must not be sent. A lookup cannot be cancelled, so it is left running. */
  async #checkForProxy({ url, signal, timeoutMs }: OutgoingPost): Promise<Outcome | undefined> {
    if (signal.aborted) return { kind: 'aborted' };
    const { promise, resolve } = Promise.withResolvers<Outcome | undefined>();
    const abort = (): void => resolve({ kind: 'aborted' });
    const timer = realTime(this.#options.clock).after(timeoutMs, () =>
      resolve({ kind: 'failed', reason: `EAI_AGAIN: no address within ${timeoutMs} ms`, allowed: true }),
    );
    signal.addEventListener('abort', abort);
    void this.#proxied.check(url).then((problem) => resolve(problem && { kind: 'failed', ...problem }));
    const outcome = await promise;
    timer.cancel();
    signal.removeEventListener('abort', abort);
    return outcome;
  }

  /** Why the broker may not call the URL. A name that cannot be resolved now is not refused. */
  refusalOf(url: URL): Promise<string | undefined> {
    if (mayUseProxy(url, this.#proxyEnv))
      return this.#proxied
        .check(url)
        .then((problem) => (problem?.allowed === false ? problem.reason : undefined));
    const host = hostOf(url);
    if (isIP(host) > 0) return Promise.resolve(addressRefusal(url, this.#options));
    return new Promise((done) =>
      lookupFor(url, this.#options)(host, {}, (error) =>
        done(error?.code === 'EBLOCKED' ? error.message : undefined),
      ),
    );
  }

  /** Whether the URL's host is allowed and accepts a TCP connection. Sends nothing. Behind a proxy, only the next request can show the latter. */
  canConnect(url: URL, signal: AbortSignal): Promise<boolean> {
    if (signal.aborted || addressRefusal(url, this.#options) !== undefined) return Promise.resolve(false);
    if (mayUseProxy(url, this.#proxyEnv))
      return this.#proxied.check(url).then((problem) => problem === undefined);
    const lookup = lookupFor(url, this.#options);
    return new Promise((done) => {
      const socket = connect({ host: hostOf(url), port: portOf(url), lookup, timeout: PROBE_MS });
      const end = (isConnected: boolean): void => {
        signal.removeEventListener('abort', fail);
        socket.destroy();
        done(isConnected);
      };
      const fail = (): void => end(false);
      signal.addEventListener('abort', fail);
      socket
        .on('connect', () => end(true))
        .on('error', fail)
        .on('timeout', fail);
    });
  }

  #once(post: OutgoingPost): Promise<Outcome> {
    const { url, signal } = post;
    const { ownPorts, clock } = this.#options;
    if (signal.aborted) return Promise.resolve({ kind: 'aborted' });
    const refusal = addressRefusal(url, this.#options);
    if (refusal !== undefined) return Promise.resolve({ kind: 'failed', reason: refusal, allowed: false });
    return new Promise((done) => {
      let connecting: Duplex | undefined;
      const call = this.#begin(post, (socket) => (connecting = socket));
      let ended = false;
      let isKept = false;
      let isSent = false;
      const send = (): void => {
        if (ended) return;
        isSent = true;
        call.end(post.body);
      };
      call.on('socket', (socket) => {
        connecting = undefined;
        isKept = this.#used.has(socket);
        this.#used.add(socket);
        // If the server has closed a kept connection already, the poll shows it while the request can still be repeated safely.
        // A new tunnel through a proxy is connected too.
        if (!socket.connecting) void afterPoll().then(() => socket.destroyed || send());
        else socket.once(url.protocol === 'https:' ? 'secureConnect' : 'connect', send);
      });
      const end = (outcome: Outcome): void => {
        if (ended) return;
        ended = true;
        connecting?.destroy();
        timer.cancel();
        signal.removeEventListener('abort', abort);
        done(post.reportsUnsent === true ? withProgress(outcome, isSent) : outcome);
      };
      const abort = (): void => {
        end({ kind: 'aborted' });
        call.destroy();
      };
      const timer = realTime(clock).after(post.timeoutMs, () => {
        end({ kind: 'failed', reason: `no response within ${post.timeoutMs} ms`, allowed: true });
        call.destroy();
      });
      signal.addEventListener('abort', abort);
      call.on('error', (error: NodeJS.ErrnoException) => {
        const allowed = error.code !== 'EBLOCKED';
        const stale = isKept && !isSent && { stale: true };
        const place = mayUseProxy(url, this.#proxyEnv) ? addressOf(error) : '';
        end({ kind: 'failed', reason: allowed ? reasonOf(error) + place : error.message, allowed, ...stale });
      });
      call.on('response', (answer) => {
        if (answer.statusCode === STATUS_LOOP && ownPorts && answer.headers[LOOP_HEADER] === ownPorts.via())
          end({ kind: 'failed', reason: OWN_PORT, allowed: false });
        readAnswer(answer, post.responseBytesMax, end);
      });
      if (post.processingAnswers === true) {
        call.on('information', ({ statusCode }) => {
          if (statusCode !== STATUS_PROCESSING) return;
          end({ kind: 'answered', status: statusCode, location: undefined });
          call.destroy();
        });
      }
    });
  }

  #begin(
    { url, method = 'POST', headers, body, timeoutMs }: OutgoingPost,
    onConnecting: (socket: Duplex) => void,
  ): ClientRequest {
    const tls = url.protocol === 'https:';
    const via = this.#options.ownPorts?.via();
    const options: ConnectingOptions = {
      method,
      agent: tls ? this.#tls : this.#plain,
      headers: {
        ...withoutVia(headers),
        ...(via !== undefined && { Via: via }),
        'Content-Length': Buffer.byteLength(body),
      },
      maxHeaderSize: ANSWER_HEADER_BYTES_MAX,
      lookup: lookupFor(url, this.#options),
      // Without it, a proxy would get only `IDLE_CONNECTION_MS` to open a tunnel.
      timeout: timeoutMs,
      onConnecting,
    };
    if (url.username !== '' || url.password !== '') {
      options.auth = `${decodeUriLeniently(url.username)}:${decodeUriLeniently(url.password)}`;
    }
    const bare = new URL(url);
    bare.username = '';
    bare.password = '';
    return tls ? tlsRequest(bare, options) : httpRequest(bare, options);
  }
}

function withProgress(outcome: Outcome, isSent: boolean): Outcome {
  if (outcome.kind === 'failed' && !isSent) return { ...outcome, unsent: true };
  return outcome.kind === 'aborted' && isSent ? { ...outcome, sent: true } : outcome;
}

/** Resolves after the event loop has polled its sockets. One tick is not enough if it begins in the middle of a poll. */
async function afterPoll(): Promise<void> {
  await nextTurn();
  await nextTurn();
}

/** A client that chooses headers must not replace the broker's. */
function withoutVia(headers: OutgoingPost['headers']): OutgoingPost['headers'] {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => name.toLowerCase() !== 'via'));
}

function readAnswer(
  answer: IncomingMessage,
  keptBytesMax: number | undefined,
  end: (outcome: Outcome) => void,
): void {
  const status = answer.statusCode ?? 0;
  const location = status === 307 || status === 308 ? answer.headers.location : undefined;
  const kept: Buffer[] = [];
  let bytes = 0;
  answer.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (keptBytesMax !== undefined) kept.push(chunk);
    if (bytes <= (keptBytesMax ?? ANSWER_BYTES_MAX)) return;
    if (keptBytesMax === undefined) end({ kind: 'answered', status, location });
    else end({ kind: 'failed', reason: `the response is longer than ${keptBytesMax} bytes`, allowed: true });
    answer.destroy();
  });
  answer.on('end', () => {
    const response = { headers: answer.headers, body: Buffer.concat(kept).toString('utf8') };
    end({ kind: 'answered', status, location, ...(keptBytesMax !== undefined && { response }) });
  });
  answer.on('error', (error) => end({ kind: 'failed', reason: reasonOf(error), allowed: true }));
  answer.on('aborted', () => end({ kind: 'failed', reason: 'the response was truncated', allowed: true }));
}

function reasonOf({
  code,
  message,
  statusCode,
}: NodeJS.ErrnoException & { readonly statusCode?: number }): string {
  return statusCode === undefined ? (code ?? message) : `ERR_PROXY_TUNNEL: the proxy answered ${statusCode}`;
}

/** Tells a proxy that cannot be reached from an endpoint. */
function addressOf({ address, port }: Error & { readonly address?: string; readonly port?: number }): string {
  return address === undefined || port === undefined ? '' : ` at ${address} port ${port}`;
}
