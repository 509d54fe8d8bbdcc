// This file imports nothing, because the test kit's small client uses it too.

/** Deeper input is refused, which also catches a value that contains itself. */
const DEPTH_MAX = 256;

const SCALARS = ['String', 'Number', 'BigInt', 'Boolean', 'Date', 'Null'];

/** These say how to wait, not what for, so they may be undefined. */
const OPTIONS = ['timeoutMs', 'count'];

/** Why JSON cannot carry a value. It would drop a function, write NaN as null, and turn a regular expression or a Map into `{}`. */
export function plainDataProblem(value: unknown): string | undefined {
  return problemIn(value, [], () => true);
}

/** Like `plainDataProblem`, but also refuses undefined. JSON would drop such a condition, and what remains matches other messages. */
export function queryProblem(query: unknown): string | undefined {
  if (query === null) return 'The conditions are null. Give an object, such as { channel: "orders" }.';
  return problemIn(
    query,
    [],
    ([name, ...below]) => name === undefined || (below.length === 0 && OPTIONS.includes(name)),
  );
}

function problemIn(
  value: unknown,
  path: string[],
  mayBeUndefined: (path: readonly string[]) => boolean,
): string | undefined {
  if (value === undefined)
    return mayBeUndefined(path)
      ? undefined
      : `${path.join('.')}: is undefined, so it cannot be compared. Give it a value, or leave it out.`;
  if (path.length > DEPTH_MAX) return `${path[0] ?? ''}: is nested deeper than ${DEPTH_MAX} levels`;
  const type = Object.prototype.toString.call(value).slice('[object '.length, -1);
  const what = unsupported(value, type);
  if (what !== undefined)
    return `The test broker takes plain JSON data only, but got ${what}${path.length > 0 ? ` at ${path.join('.')}` : ''}.`;
  if (SCALARS.includes(type)) return undefined;
  // Unlike `Object.entries`, a list's own iterator includes its holes.
  for (const [key, item] of Array.isArray(value) ? value.entries() : Object.entries(value as object)) {
    path.push(String(key));
    const problem = problemIn(item, path, mayBeUndefined);
    path.pop();
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function unsupported(value: unknown, type: string): string | undefined {
  if (type === 'Number' && !Number.isFinite(Number(value))) return String(value);
  if (type === 'Date' && Number.isNaN(Number(value))) return 'an invalid Date';
  if (type !== 'Object') return type === 'Array' || SCALARS.includes(type) ? undefined : `a ${type}`;
  const object = value as object;
  if ('asymmetricMatch' in object) return 'a matcher';
  // The test's `Object` may be that of another realm, so a plain object is known by the length of its prototype chain.
  const prototype: unknown = Object.getPrototypeOf(object);
  const isInstance = prototype !== null && Object.getPrototypeOf(prototype) !== null;
  const isOpaque = isInstance && Object.keys(object).length === 0 && !('toJSON' in object);
  return isOpaque ? 'an instance without fields of its own' : undefined;
}
