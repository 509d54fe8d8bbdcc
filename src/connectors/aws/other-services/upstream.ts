import { once } from 'node:events';
import { request as httpRequest, type ClientRequest, type IncomingMessage } from 'node:http';
import { Agent, request as httpsRequest } from 'node:https';
import { connect, isIP } from 'node:net';
import type { Readable } from 'node:stream';
import { mayUseProxy, nodeProxyEnv } from '../../../transport/outgoing/proxy.ts';
import { OTHER_SERVICES_LIMITS } from './limits.ts';

/** These describe one connection (RFC 9110 section 7.6.1). Node frames a body again if it has `Transfer-Encoding`. */
const HOP_HEADERS: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'te',
  'upgrade',
]);

export interface UpstreamRequest {
  readonly method: string;
  /** Path and query, which are sent as they are because a signature covers them. */
  readonly url: string;
  /** Name, value, name, value…, with `Host`. */
  readonly headers: readonly string[];
}

/** The endpoint of the other AWS services. Each request has its own connection, so none can meet one that the endpoint has closed. */
export class Upstream {
  readonly url: URL;
  /** The header value by which a request that comes back to this broker is recognized. */
  readonly via: string;
  readonly #address: { readonly host: string; readonly port: number };
  /** Only for HTTPS: a proxy for plain HTTP would have to replace `Host`, which the signature covers. */
  readonly #tlsAgent = new Agent({ proxyEnv: nodeProxyEnv() });
  readonly #open = new Set<ClientRequest>();

  constructor(url: string, id: string) {
    this.url = new URL(url);
    this.via = `1.1 polymq-${id}`;
    const { hostname, port, protocol } = this.url;
    this.#address = {
      host: hostname.replace(/^\[|\]$/g, ''),
      port: Number(port || (protocol === 'https:' ? 443 : 80)),
    };
  }

  /** Starts a request. The caller writes its body and listens for `error`. */
  open({ method, url, headers }: UpstreamRequest): ClientRequest {
    const { host } = this.#address;
    const options = {
      ...this.#address,
      method,
      path: url,
      headers: [...endToEnd(headers), 'Via', this.via, 'Connection', 'close'],
      agent: false,
    };
    const request =
      this.url.protocol === 'https:'
        ? httpsRequest({ ...options, agent: this.#tlsAgent, servername: isIP(host) === 0 ? host : '' })
        : httpRequest(options);
    this.#open.add(request);
    return request.once('close', () => this.#open.delete(request));
  }

  /** Makes a request whose bodies are small. */
  async call(head: UpstreamRequest, body?: Buffer): Promise<{ response: IncomingMessage; body: Buffer }> {
    const request = this.open(head);
    request.setTimeout(OTHER_SERVICES_LIMITS.ownRequestTimeoutMs, () =>
      request.destroy(new Error('it did not answer in time')),
    );
    // A later error also ends the response's stream.
    request.on('error', () => undefined).end(body);
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return { response, body: await readDocument(response) };
  }

  async acceptsConnections(): Promise<boolean> {
    if (this.url.protocol === 'https:' && mayUseProxy(this.url, nodeProxyEnv()))
      return this.call({ method: 'HEAD', url: '/', headers: ['Host', this.url.host] }).then(
        () => true,
        () => false,
      );
    const socket = connect({ ...this.#address, timeout: OTHER_SERVICES_LIMITS.probeTimeoutMs });
    socket.on('timeout', () => socket.destroy(new Error('The connection timed out')));
    try {
      await once(socket, 'connect');
      return true;
    } catch {
      return false;
    } finally {
      socket.destroy();
    }
  }

  close(): void {
    for (const request of this.#open) request.destroy(new Error('the broker is stopping'));
  }
}

/** The headers that are passed on. Both lists are name, value, name, value… */
export function endToEnd(headers: readonly string[], alsoWithout = ''): string[] {
  return headers.filter((_, i) => {
    const name = headers[i - (i % 2)]?.toLowerCase() ?? '';
    return !HOP_HEADERS.has(name) && name !== alsoWithout;
  });
}

/** Reads a whole body. Rejects with RangeError at its end if it was over the limit. */
export async function readDocument(stream: Readable): Promise<Buffer> {
  const { documentBytesMax } = OTHER_SERVICES_LIMITS;
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= documentBytesMax) chunks.push(chunk);
  }
  if (bytes > documentBytesMax) throw new RangeError(`the body is larger than ${documentBytesMax} bytes`);
  return Buffer.concat(chunks);
}
