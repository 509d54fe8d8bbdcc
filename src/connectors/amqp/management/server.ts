import { unescape } from 'node:querystring';
import { ApiConnections, lazyApp } from '../../../transport/api/listener.js';
import type { GetKind } from '../../../transport/browser-guard/guard.js';
import type { Api } from './api.js';
import { isHomePage, sendHomePage } from './home-page.js';

/** Serves RabbitMQ's management API. */
export function managementConnections(
  api: Api,
  host: string,

  consolePort?: () => number | undefined,
): ApiConnections {
  const { log, browserOrigins } = api.context;
  const options = { host, log, browserOrigins, kindOfGet, finishesRequests: true };
  const serveApi = lazyApp(log, async () => (await import('./app.js')).managementApp(api));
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
