import { unescape } from 'node:querystring';
import { ApiListener, lazyApp } from '../../../transport/api/listener.js';
import type { GetKind } from '../../../transport/browser-guard/guard.js';
import type { Api } from './api.js';
import { isHomePage, sendHomePage } from './home-page.js';

const CONNECTIONS_MAX = 10_000;

/** The port of RabbitMQ's management API. */
export function managementListener(
  api: Api,
  host: string,
  port: number,
  consolePort?: () => number | undefined,
): ApiListener {
  const { clock, log, tls, browserOrigins } = api.context;
  const options = {
    host,
    port,
    clock,
    log,
    tls,
    browserOrigins,
    kindOfGet,
    connectionsMax: CONNECTIONS_MAX,
    finishesRequests: true,
  };
  const serveApi = lazyApp(log, async () => ({ app: (await import('./app.js')).managementApp(api) }));
  return new ApiListener(options, (request, response) => {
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
