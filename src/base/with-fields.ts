/**
 * Like `{ ...base, ...more }`, for objects that are made for each message, connection or resource. If a spread at the beginning of an object
 * is followed by a new field, Node.js 20 gives each such object a hidden class of its own, and every use of it then misses the inline caches.
 */
export function withFields<Base extends object, More extends object | undefined>(
  base: Base,
  more: More,
): More extends object ? Base & More : Base {
  return Object.assign({}, base, more) as More extends object ? Base & More : Base;
}
