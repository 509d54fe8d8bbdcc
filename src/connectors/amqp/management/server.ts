import { unescape } from 'node:querystring';
import { ApiConnections, lazyApp } from '../../../transport/api/listener.ts';
import type { GetKind } from '../../../transport/browser-guard/guard.ts';
import type { Api } from './api.ts';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { isSecure } from '../../../transport/net/tls-gate.ts';

/** Serves RabbitMQ's management API. */
export function managementConnections(
  api: Api,
  host: string,

  consolePort?: () => number | undefined,
): ApiConnections {
  const { log, browserOrigins, ownPorts } = api.context;
  const options = { host, log, browserOrigins, ownPorts, kindOfGet, finishesRequests: true };
  const serveApi = lazyApp(log, async () => (await import('./app.ts')).managementApp(api));
  return new ApiConnections(options, (request, response) => {
    const isRead = request.method === 'GET' || request.method === 'HEAD';
    if (isRead && isHomePage(request.url ?? '')) sendHomePage(request, response, consolePort?.());
    else serveApi(request, response);
  });
}

/** The aliveness test declares a queue and publishes to it. Every other GET only reads. */
function kindOfGet(url: string): GetKind {
  if (isHomePage(url)) return 'page';
  return unescape(url).includes('aliveness-test') ? 'action' : 'read';
}

/** Only such a name is written into the page. */
const HOST_NAME = /^([\w.-]+|\[[\da-f:.]+\])(?::\d+)?$/i;

/** Whether the URL is that of RabbitMQ's web UI, which health checks and people open. */
function isHomePage(url: string): boolean {
  return /^\/(index\.html)?(\?|$)/.test(url);
}

/** Answers with a link to the console. It is no redirect, because health checks expect 200 and a container may not publish that port. */
function sendHomePage(
  request: IncomingMessage,
  response: ServerResponse,
  consolePort: number | undefined,
): void {
  const host = HOST_NAME.exec(request.headers.host ?? '')?.[1] ?? 'localhost';
  const url = `${isSecure(request.socket) ? 'https' : 'http'}://${host}:${consolePort ?? 0}/`;
  const link =
    consolePort === undefined
      ? 'The console is on the port API_PORT.'
      : `<a href="${url}">Open the console</a>. If Polymq runs in a container, publish port ${consolePort} too.`;
  response.writeHead(200, { 'content-type': 'text/html; charset=utf-8', 'cache-control': 'no-store' });
  response.end(
    `<!doctype html>\n<html lang="en">\n<title>Polymq</title>\n<h1>Polymq</h1>\n<p>${link}</p>\n` +
      '<p>This port serves the RabbitMQ Management API under <code>/api</code>.</p>\n</html>\n',
  );
}
