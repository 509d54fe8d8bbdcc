import { noteNameUse } from '../../kit/access/namespaces.ts';
import { parseResourceName, type Collection } from './resource-names.ts';
import type { GcpServices } from '../services.ts';

/** While namespaces are off, watches for two projects that use one id. Declarations without a project do not count. */
export function noteProject(
  { catalog, config, log }: GcpServices,
  name: string,
  collection: Collection,
): void {
  const { project, id } = parseResourceName(name, collection);
  if (catalog.projects.areApart || project === config.defaultProject) return;
  const type = `Pub/Sub ${collection.slice(0, -1)}`;
  noteNameUse({ broker: catalog.broker, log }, { type, name: id, namespace: `project ${project}` });
}
