import { cut } from '../../../../kit/refusals/excerpt.ts';
import { RegistryCode, RegistryError, unsupported } from '../../errors.ts';
import { checkContext, contextNamed } from '../../subject-names.ts';
import type { Handler } from '../call.ts';
import { SCHEMA_ROUTES } from './schemas.ts';
import { SETTINGS_ROUTES } from './settings.ts';
import { SUBJECT_ROUTES } from './subjects.ts';
import { authorize } from '../../../../kit/access/declarations.ts';
import { REGISTRY_RIGHTS, type RouteName, type Routes } from '../rights.ts';

/** The release of Confluent's server whose API this one follows. Tools choose their requests by it. */
const API_VERSION = '8.0.0';
/** The first segments of the APIs that are left out. */
const UNSUPPORTED = new Set(['exporters', 'associations', 'dek-registry', 'catalog']);

const ROUTES = Object.entries<Handler>({
  'GET ': () => ({}),
  'POST ': () => ({}),
  'GET exporters': () => [],
  // Confluent's serializers ask this first, and name the subject after the topic if there is no association.
  'GET associations/resources/*/*': () => [],
  'GET v1/metadata/id': ({ clusterId }) => ({
    scope: {
      path: [],
      clusters: { 'kafka-cluster': clusterId, 'schema-registry-cluster': 'schema-registry' },
    },
  }),
  'GET v1/metadata/version': () => ({ version: API_VERSION, commitId: 'polymq' }),
  ...SUBJECT_ROUTES,
  ...SCHEMA_ROUTES,
  ...SETTINGS_ROUTES,
} satisfies Routes).map(([route, run]) => {
  const handler: Handler = async (call) => {
    const audit = authorize(call.client, route, REGISTRY_RIGHTS[route as RouteName], call);
    const answer = await run(call);
    audit?.();
    return answer;
  };
  const [method, path = ''] = route.split(' ');
  return { method, pattern: path.split('/').filter((segment) => segment !== ''), handler };
});

/** The handler of a request, the context in its path, and the segments that its route's `*` stand for. Throws RegistryError. */
export function findRoute(
  method: string,
  path: string,
): { readonly handler: Handler; readonly context: string | undefined; readonly segments: readonly string[] } {
  const all = segmentsOf(path);
  const context =
    all[0] === 'contexts' && all[1] !== undefined ? checkContext(contextNamed(all[1])) : undefined;
  const parts = context === undefined ? all : all.slice(2);
  const matching = ROUTES.filter(
    ({ pattern }) =>
      pattern.length === parts.length && pattern.every((one, index) => one === '*' || one === parts[index]),
  );
  const route = matching.find((one) => one.method === (method === 'HEAD' ? 'GET' : method));
  if (route !== undefined)
    return {
      handler: route.handler,
      context,
      segments: parts.filter((_, index) => route.pattern[index] === '*'),
    };
  if (UNSUPPORTED.has(parts[0] ?? '')) throw unsupported(`the API at /${parts[0] ?? ''}`);
  if (matching.length === 0)
    throw new RegistryError(RegistryCode.NO_ROUTE, `The schema registry has no path ${cut(path)}.`);
  throw new RegistryError(
    RegistryCode.METHOD_NOT_ALLOWED,
    `This path takes ${matching.map((one) => one.method).join(', ')} and not ${cut(method)}.`,
  );
}

function segmentsOf(path: string): readonly string[] {
  try {
    return path
      .split('/')
      .filter((segment) => segment !== '')
      .map(decodeURIComponent);
  } catch {
    throw new RegistryError(RegistryCode.BAD_REQUEST, "The request's path has an invalid percent-encoding.");
  }
}
