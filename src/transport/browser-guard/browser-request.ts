import { isLoopbackHost } from '../net/loopback.ts';
import type { HeadRequest } from '../http/head-step.ts';
import { originOf, type PageOrigin } from './origins.ts';

/** Programs whose User-Agent begins like a browser's. */
const NOT_A_BROWSER = /PowerShell|compatible;/;

/**
 * Whether a request may come from a browser. Requests of `<img>` tags and the like have no Origin, and over plain HTTP they have no
 * Sec-Fetch headers either, so the User-Agent counts too. Sec-Fetch-Mode does not count, because Node's `fetch` sends it.
 */
export function mayBeFromBrowser(request: HeadRequest): boolean {
  return (
    request.header('origin') !== undefined ||
    request.header('sec-fetch-site') !== undefined ||
    hasBrowserAgent(request)
  );
}

function hasBrowserAgent(request: HeadRequest): boolean {
  const agent = request.header('user-agent');
  return agent !== undefined && agent.startsWith('Mozilla/') && !NOT_A_BROWSER.test(agent);
}

/** What the headers and the connection of a browser's request tell about where it comes from. */
export class BrowserRequest {
  readonly #request: HeadRequest;
  /** The page that made the request. Undefined: the browser does not say. */
  readonly page: PageOrigin | undefined;
  /** The Host header. */
  readonly target: PageOrigin;
  /** The Sec-Fetch-Site header. */
  readonly site: string | undefined;

  constructor(request: HeadRequest) {
    this.#request = request;
    const page = request.header('origin') ?? request.header('referer');
    this.page = page === undefined ? undefined : originOf(page);
    this.target = originOf(`http://${request.header('host') ?? ''}`);
    this.site = request.header('sec-fetch-site');
  }

  /** The page was served from the address that it calls. The scheme is not compared, because a proxy may have ended TLS. */
  get isSameOrigin(): boolean {
    const { page, target, site } = this;
    if (site !== undefined) return site === 'same-origin';
    if (page === undefined || page.host === '') return false;
    // A proxy may replace the Host header or drop its port. A page cannot add these headers without a preflight.
    const original = this.#request.header('x-forwarded-host')?.split(',')[0]?.trim().toLowerCase();
    if (page.host === target.host || page.host === original) return true;
    return this.isForwarded && (page.hostname === target.host || page.hostname === original);
  }

  /** The browser shows the response in a window of its own, where the page that linked to it cannot read it. */
  get isNavigation(): boolean {
    const destination = this.#request.header('sec-fetch-dest');
    if (destination !== undefined) return destination === 'document';
    return (
      this.#request.header('origin') === undefined &&
      this.#request.header('accept')?.startsWith('text/html') === true
    );
  }

  /** Some WebSocket libraries send the server's own address as the Origin. A page cannot change a WebSocket's User-Agent. */
  get isWebSocketLibrary(): boolean {
    const request = this.#request;
    return request.header('upgrade') !== undefined && !hasBrowserAgent(request) && this.isSameOrigin;
  }

  get isFromThisMachine(): boolean {
    const { remoteAddress, localAddress } = this.#request.socket;
    return remoteAddress === undefined || remoteAddress === localAddress || isLoopbackHost(remoteAddress);
  }

  /** The browser called a loopback address. With a container's published port, only the Host header shows that. */
  get callsLoopback(): boolean {
    const { hostname } = this.target;
    // A proxy may have put the loopback name there. With any other name, a rebound page could have added the proxy's headers.
    if (isLoopbackHost(hostname) ? this.isForwarded : this.isCertainlyForwarded) return false;
    const { localAddress = '' } = this.#request.socket;
    return (
      isLoopbackHost(localAddress) ||
      isLoopbackHost(hostname) ||
      hostname === '0.0.0.0' ||
      hostname === '[::]'
    );
  }

  /** It has a proxy's headers. A page can add all but Via to its same-origin requests. */
  get isForwarded(): boolean {
    return PROXY_HEADERS.some((name) => this.#request.header(name) !== undefined);
  }

  /** It came through a proxy, by evidence that a page cannot forge: Via, or a Host header with another port than this one. */
  get isCertainlyForwarded(): boolean {
    if (this.#request.header('via') !== undefined) return true;
    const port = Number(this.target.host.slice(this.target.hostname.length + 1) || HTTP_PORT);
    return this.isForwarded && port !== this.#request.socket.localPort;
  }
}

const HTTP_PORT = 80;
const PROXY_HEADERS = [
  'via',
  'forwarded',
  'x-forwarded-for',
  'x-forwarded-host',
  'x-forwarded-proto',
  'x-real-ip',
];
