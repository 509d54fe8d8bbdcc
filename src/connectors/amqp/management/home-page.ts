import type { IncomingMessage, ServerResponse } from 'node:http';
import { isSecure } from '../../../transport/net/tls-gate.js';

/** Only such a name is written into the page. */
const HOST_NAME = /^([\w.-]+|\[[\da-f:.]+\])(?::\d+)?$/i;

/** Whether the URL is that of RabbitMQ's web UI, which health checks and people open. */
export function isHomePage(url: string): boolean {
  return /^\/(index\.html)?(\?|$)/.test(url);
}

/** Answers with a link to the console. It is no redirect, because health checks expect 200 and a container may not publish that port. */
export function sendHomePage(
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
