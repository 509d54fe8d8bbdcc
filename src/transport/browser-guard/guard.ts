import { isIP } from 'node:net';
import { hostname as machineName } from 'node:os';
import type { Log } from '../../base/log.ts';
import { BrowserRequest, mayBeFromBrowser } from './browser-request.ts';
import { corsHeaders, DEFAULT_CORS, preflightHeaders, type CorsSettings } from './cors.ts';
import { OriginList, type PageOrigin } from './origins.ts';
import type { HeadRequest } from '../http/head-step.ts';
import { isLoopbackHost } from '../net/loopback.ts';
import { isSecure } from '../net/tls-gate.ts';
import { refuseOwnRequest, type OwnPorts } from '../outgoing/own-ports.ts';

/**
 * What a GET request does, which decides who may make it:
 * - `action` changes something, so it must be known to come from an allowed page or from the address bar.
 * - `read` changes nothing, so it is also served when the browser does not say where it comes from.
 * - `page` is a `read` that any site may link to.
 * - `link` carries a secret that authorizes it, as SNS's confirmation links do, and is always served.
 */
export type GetKind = 'action' | 'read' | 'page' | 'link';

/** What all ports of a broker have in common. */
export interface BrowserSettings {
  /** `BROWSER_ALLOWED_ORIGINS`. Absent: none. */
  readonly browserOrigins?: string | undefined;
  /** Requests that the broker has sent itself are refused. */
  readonly ownPorts?: OwnPorts | undefined;
  /** The address or name that the broker listens on. */
  readonly host: string;
  readonly log: Log;
}

export interface GuardedPort {
  /** Default: every GET is an `action`. */
  readonly kindOfGet?: (url: string) => GetKind;
  /** For a port with CORS settings of its own. */
  readonly cors?: CorsSettings & {
    /** More origins that may call this port, or `AUTOMATIC_ORIGINS`. A list also withholds CORS headers from unlisted loopback pages. */
    readonly origins: string | undefined;
  };
}

/** Every origin may call the port, except that only loopback pages may call it on a loopback address. */
export const AUTOMATIC_ORIGINS = 'auto';

/** A port logs this many different refusals, each once. */
const LOGGED_REFUSALS_MAX = 20;
/** Longest origin or host that a refusal quotes. */
const QUOTED_CHARS_MAX = 300;

const REFUSAL_HEADERS = [
  ...['Content-Type', 'application/json'],
  ...['X-Content-Type-Options', 'nosniff'],
  ...['Cache-Control', 'no-store'],
];

/**
 * The head step that keeps web pages of other sites from using the broker through their visitor's browser. It refuses their requests
 * with 403, answers the preflights of allowed pages and adds CORS headers for them. Of other programs' requests, it refuses only the broker's own.
 */
export function browserGuard(
  settings: BrowserSettings,
  port: GuardedPort = {},
): (request: HeadRequest) => undefined {
  const { ownPorts } = settings;
  const guard = new BrowserGuard(settings, port);
  return (request) => {
    if (ownPorts !== undefined && refuseOwnRequest(request, ownPorts)) return undefined;
    if (mayBeFromBrowser(request)) guard.check(request);
    return undefined;
  };
}

class BrowserGuard {
  readonly #port: GuardedPort;
  readonly #log: Log;
  readonly #allowed: OriginList;
  /** The origins of the port's own setting, unless it has none or it is automatic. */
  readonly #portOrigins: OriginList | undefined;
  readonly #isAutomatic: boolean;
  readonly #ownNames: readonly string[];
  readonly #logged = new Set<string>();

  constructor({ browserOrigins = '', host, log }: BrowserSettings, port: GuardedPort) {
    this.#port = port;
    this.#log = log;
    this.#allowed = new OriginList(browserOrigins);
    const origins = port.cors?.origins;
    this.#isAutomatic = origins === AUTOMATIC_ORIGINS;
    this.#portOrigins = origins === undefined || this.#isAutomatic ? undefined : new OriginList(origins);
    const machine = machineName().toLowerCase();
    const [label = machine] = machine.split('.');
    this.#ownNames = [host.toLowerCase(), machine, label, `${label}.local`];
  }

  check(request: HeadRequest): void {
    const from = new BrowserRequest(request);
    const isGet = request.method === 'GET' || request.method === 'HEAD';
    const kind =
      isGet && request.header('upgrade') === undefined ? this.#port.kindOfGet?.(request.url) : undefined;
    if (this.#isAllowedPage(from)) {
      this.#answerCors(request, from);
      return;
    }
    if (kind === 'link' || from.isWebSocketLibrary) return;
    if (!mayProceed(from, kind ?? 'action')) this.#refuse(request, foreignPage(from.page));
    else if (this.#mayBeRebound(request, from)) this.#refuse(request, unknownHost(from.target));
  }

  #isAllowedPage(from: BrowserRequest): boolean {
    const { page } = from;
    if (this.#allowed.hasAll || this.#portOrigins?.hasAll === true) return true;
    if (page === undefined) return from.site === 'same-site' && isLoopbackHost(from.target.hostname);
    if (isLoopbackHost(page.hostname) || this.#isListed(page)) return true;
    return this.#isAutomatic && !from.isSameOrigin && !from.callsLoopback;
  }

  #isListed(page: PageOrigin): boolean {
    return this.#allowed.has(page) || this.#portOrigins?.has(page) === true;
  }

  /**
   * DNS rebinding: a site points its own name at this machine, and its pages then have the broker's origin. Only the name in the Host
   * header shows it. With TLS, the browser would reject the certificate.
   */
  #mayBeRebound(request: HeadRequest, from: BrowserRequest): boolean {
    if (!from.isFromThisMachine || isSecure(request.socket) || from.isCertainlyForwarded) return false;
    const name = from.target.hostname.replace(/\.$/, '');
    const isAddress = name.startsWith('[') || isIP(name) !== 0;
    if (isAddress || isLoopbackHost(name) || this.#ownNames.includes(name)) return false;
    return !this.#allowed.hasHostname(name) && this.#portOrigins?.hasHostname(name) !== true;
  }

  #answerCors(request: HeadRequest, { page }: BrowserRequest): void {
    const origin = request.header('origin');
    if (origin === undefined || page === undefined) return;
    if (this.#portOrigins !== undefined && !this.#isListed(page)) return;
    const cors = this.#port.cors ?? DEFAULT_CORS;
    // Browsers do not accept `*` for a request with credentials.
    const isForAll = (this.#isAutomatic || this.#portOrigins?.hasAll === true) && !cors.credentials;
    request.addHeaders(corsHeaders(cors, isForAll ? '*' : origin));
    if (request.method === 'OPTIONS') request.reply(204, preflightHeaders(cors, request), '');
  }

  #refuse(request: HeadRequest, message: string): void {
    // A page cannot read the response, and the browser's console shows only a CORS error.
    if (this.#logged.size < LOGGED_REFUSALS_MAX && !this.#logged.has(message)) {
      this.#logged.add(message);
      this.#log.warn(message, { port: request.socket.localPort });
    }
    request.reply(403, REFUSAL_HEADERS, JSON.stringify({ error: 'forbidden', message }));
  }
}

/** Whether a request that comes from no allowed page is the user's own, or is harmless. */
function mayProceed(from: BrowserRequest, kind: GetKind): boolean {
  if (from.isSameOrigin || (from.site === 'none' && from.page === undefined)) return true;
  if (kind === 'page' && from.isNavigation) return true;
  return kind !== 'action' && from.page === undefined && from.site === undefined;
}

function foreignPage(page: PageOrigin | undefined): string {
  return page === undefined
    ? 'Refused a browser request that does not say which web page made it. Send it with fetch() from a page on localhost, or ' +
        'from an origin in BROWSER_ALLOWED_ORIGINS'
    : `Refused a request from a web page with the origin ${page.text.slice(0, QUOTED_CHARS_MAX)}. If you trust that page, add its ` +
        'origin to BROWSER_ALLOWED_ORIGINS';
}

function unknownHost({ text }: PageOrigin): string {
  return (
    `Refused a browser request for ${text.slice(0, QUOTED_CHARS_MAX)}, because the broker does not know that host name and it could be ` +
    'DNS rebinding. Use localhost or an IP address, or add that origin to BROWSER_ALLOWED_ORIGINS'
  );
}
