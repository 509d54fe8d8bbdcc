import type { IncomingMessage, ServerResponse } from 'node:http';
import { browserGuard, type BrowserSettings, type GetKind } from '../../connectors/kit/browser-guard.js';
import { headRequestOf } from '../../connectors/kit/browser-guard/node-request.js';

/** The browser guard of the API port. The returned function gives false when it has answered the request itself. */
export function apiBrowserGuard(
  settings: BrowserSettings,
): (request: IncomingMessage, response: ServerResponse) => boolean {
  const guard = browserGuard(settings, { kindOfGet });
  return (request, response) => {
    guard(headRequestOf(request, response));
    return !response.headersSent;
  };
}

function kindOfGet(url: string): GetKind {
  const mark = url.indexOf('?');
  if (mark < 0) return url.startsWith('/api/') ? 'read' : 'page';
  // Watching live events as a member of a group takes them away from the other members.
  if (new URLSearchParams(url.slice(mark)).getAll('group').some((group) => group !== '')) return 'action';
  return kindOfGet(url.slice(0, mark));
}
