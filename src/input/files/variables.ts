import { longIntegerAt } from '../../base/exact-json.ts';
import { isTable } from '../schemas/read.ts';
import type { Path, Problem } from './problem.ts';
import { Unquoted } from './scalars.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * The escape `$${`, or `${NAME}`, `${NAME:-default}` (the default may hold references of its own) or `${NAME:?note}`. The last
 * alternative finds what is meant as a reference but has another syntax. Everything else is left alone, such as `$` in a regular
 * expression, `$$` in a password and `${aws:username}` in an IAM policy.
 */
const REFERENCE =
  /\$\$\{|\$\{([A-Za-z_]\w*)(?::([-?])((?:[^{}]|\{[^{}]*\})*))?\}|\$\{(?:env:|\s*[A-Z][A-Z0-9_]+(?![\w]|::))/g;

/** Keys whose values are program code with a `${…}` syntax of its own: the JavaScript of Pub/Sub message transforms. */
const CODE_KEYS: ReadonlySet<string> = new Set(['javascriptUdf', 'javascript_udf']);

const ESCAPE_HINT = 'To keep the text as it is, write $${ instead of ${';

/** A copy of `value` in which references to environment variables are replaced. An empty variable counts as not set. */
export function expandVariables(
  value: unknown,
  environment: Environment,
): { readonly value: unknown; readonly problems: readonly Problem[] } {
  const problems: Problem[] = [];
  const expandText = (text: string, path: Path): string =>
    text.replace(REFERENCE, (found, name?: string, operator?: string, fallback?: string) => {
      if (found === '$${') return '${';
      if (name === undefined) {
        const forms = 'Write ${NAME} or ${NAME:-default}';
        problems.push({
          path,
          text: `has a variable reference in an unsupported form. ${forms}. ${ESCAPE_HINT}`,
        });
        return found;
      }
      const set = environment[name];
      if (typeof set === 'string' && set !== '') return set;
      if (operator === '-') return expandText(fallback ?? '', path);
      const state = set === '' ? 'is empty' : 'is not set';
      const fix = `Set it, or give a default with \${${name}:-default}`;
      problems.push({ path, text: `the environment variable ${name} ${state}. ${fix}. ${ESCAPE_HINT}` });
      return found;
    });
  return { value: mapTexts(value, [], expandText), problems };
}

/** A copy of `value` that `expandVariables` turns back into `value`. It is for writing YAML, so long integers become bigints. */
export function escapeVariables(value: unknown): unknown {
  return mapTexts(withBigints(value), [], (text) => text.replaceAll('${', () => '$${'));
}

function withBigints(value: unknown): unknown {
  if (Array.isArray(value))
    return value.map((item, index) => longIntegerAt(value, String(index)) ?? withBigints(item));
  if (!isTable(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, longIntegerAt(value, key) ?? withBigints(item)]),
  );
}

/** A copy of `value` with `change` applied to every text and every key, except program code. */
function mapTexts(value: unknown, path: Path, change: (text: string, path: Path) => string): unknown {
  if (typeof value === 'string') return change(value, path);
  if (value instanceof Unquoted)
    return value.text.includes('${') ? unquoted(change(value.text, path)) : value;
  if (Array.isArray(value)) return value.map((item, index) => mapTexts(item, [...path, index], change));
  if (!isTable(value)) return value;
  const isCode = CODE_KEYS.has(String(path.at(-1)));
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [
      change(key, [...path, key]),
      isCode && key === 'code' ? item : mapTexts(item, [...path, key], change),
    ]),
  );
}

/** The result of an unquoted reference is a number or a boolean if it would be one when written in its place. */
function unquoted(text: string): Unquoted {
  if (text === 'true' || text === 'false') return new Unquoted(text, text === 'true');
  return new Unquoted(text, /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : text);
}
