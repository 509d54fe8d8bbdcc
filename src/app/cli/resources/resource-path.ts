import { inPath, withQuery, type ApiClient } from '../client/api-client.ts';
import { CommandFailure, EXIT } from '../terminal/output.ts';
import { listAnswer } from './resource-output.ts';

/** Most resources that are compared with a name that is given in place of an id. */
const CANDIDATES_MAX = 1000;

/** The resource with this id or, failing that, with this name. */
export async function findResource(
  api: ApiClient,
  kind: string,
  name: string,
): Promise<{ readonly key: { readonly kind: string; readonly id: string }; readonly path: string }> {
  const query = { kind, search: name, max: String(CANDIDATES_MAX) };
  const { resources } = await api.get(listAnswer, withQuery('resources', query));
  const ids = resources.some(({ id }) => id === name)
    ? []
    : resources.filter((one) => one.name === name).map(({ id }) => id);
  if (ids.length > 1)
    throw new CommandFailure(EXIT.usage, [
      `Several resources are named '${name}'. Give one of their ids: ${ids.join(', ')}`,
    ]);
  const id = ids[0] ?? name;
  return { key: { kind, id }, path: `resources/${inPath(kind)}/${inPath(id)}` };
}

export async function pathOf(api: ApiClient, kind: string, name: string): Promise<string> {
  return (await findResource(api, kind, name)).path;
}
