import type { GetKind } from '../../../transport/browser-guard/guard.ts';

/** The API port's only WebSocket. */
export const ATTACH_PATH = '/v1/stats/attach';

/** Tells the browser guard what a GET request on the API port does. */
export function kindOfGet(url: string): GetKind {
  const mark = url.indexOf('?');
  if (mark < 0) return /^\/(api|v1)\//.test(url) ? 'read' : 'page';
  // Watching live events as a member of a group takes them away from the other members.
  if (new URLSearchParams(url.slice(mark)).getAll('group').some((group) => group !== '')) return 'action';
  return kindOfGet(url.slice(0, mark));
}
