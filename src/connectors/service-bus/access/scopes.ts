import { decodeUriLeniently } from '../../../base/percent.ts';

/** A scope is a path in lower case, without slashes at its ends. The empty scope is the whole namespace. */

/** An entity's management node has the scope of the entity. */
export function scopeOfPath(path: string): string {
  const segments = path
    .toLowerCase()
    .split('/')
    .filter((segment) => segment !== '');
  if (segments.at(-1) === '$management') segments.pop();
  return segments.join('/');
}

/** The scheme is optional. The host is ignored, because clients reach one broker under many names. */
export function scopeOfUri(uri: string): string {
  const [address = ''] = uri.replace(/^[a-z]+:\/\//i, '').split('?', 1);
  const slash = address.indexOf('/');
  return slash < 0 ? '' : scopeOfPath(decodeUriLeniently(address.slice(slash)));
}

export function isWithin(path: string, scope: string): boolean {
  return scope === '' || path === scope || path.startsWith(`${scope}/`);
}

/** The path of the queue or topic that `path` belongs to. The queue `a/b` does not belong to the queue `a`. */
export function ownerOf(path: string): string {
  const end = path.search(/\/(\$|subscriptions(\/|$))/);
  return end < 0 ? path : path.slice(0, end);
}
