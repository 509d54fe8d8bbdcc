import type { Projects } from '../names/projects.ts';
import { parseResourceName, type ResourceName } from '../names/resource-names.ts';

/** What a topic's schema settings say when the schema is gone. */
export const DELETED_SCHEMA = '_deleted-schema_';

/** The attributes that tell subscribers which schema a message was validated against. */
export const SCHEMA_ATTRIBUTES = {
  name: 'googclient_schemaname',
  encoding: 'googclient_schemaencoding',
  revision: 'googclient_schemarevisionid',
} as const;

export interface SchemaName extends ResourceName {
  /** Empty if the name has no revision. */
  readonly revisionId: string;
}

/** Reads `projects/{p}/schemas/{id}`, with `@{revision}` behind it or not. `id` is the schema's key. Throws `invalid-argument`. */
export function parseSchemaName(projects: Projects, name: string): SchemaName {
  const { project, id } = parseResourceName(name, 'schemas');
  const at = id.indexOf('@');
  const key = projects.keyIn(project, 'schemas', at < 0 ? id : id.slice(0, at));
  return { project, id: key, revisionId: at < 0 ? '' : id.slice(at + 1) };
}
