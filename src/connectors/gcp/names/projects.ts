import { BrokerError } from '../../../core/errors.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import { prefixOfKey } from '../../kit/access/namespaces.ts';
import { SNAPSHOT_KIND, SUBSCRIPTION_KIND, TOPIC_KIND } from '../registry/records.ts';
import { parseResourceName, projectPrefix, resourceName, type Collection } from './resource-names.ts';
import { SCHEMA_KIND } from '../schemas/records.ts';

/** The registry kind of each collection. */
export const KINDS: Readonly<Record<Collection, string>> = {
  topics: TOPIC_KIND,
  subscriptions: SUBSCRIPTION_KIND,
  snapshots: SNAPSHOT_KIND,
  schemas: SCHEMA_KIND,
};

/**
 * Converts between the names that clients use and the keys of resources. A key is the resource's id, or with namespaces
 * `@{project}/{id}` outside the default project. A resource that was created while namespaces were off keeps its plain key, and
 * also belongs to the project that it was created in.
 */
export class Projects {
  readonly #registry: RegistryView;
  readonly #defaultProject: string | undefined;

  /** Without `defaultProject`, namespaces are off. */
  constructor(registry: RegistryView, defaultProject?: string) {
    this.#registry = registry;
    this.#defaultProject = defaultProject;
  }

  get areApart(): boolean {
    return this.#defaultProject !== undefined;
  }

  /** The key that a full resource name stands for. Throws `invalid-argument`. */
  keyOf(name: string, collection: Collection): string {
    const { project, id } = parseResourceName(name, collection);
    return this.keyIn(project, collection, id);
  }

  keyIn(project: string, collection: Collection, id: string): string {
    if (this.#defaultProject === undefined || project === this.#defaultProject) return id;
    const key = projectPrefix(project) + id;
    return this.#creatorOf(collection, id) === project && !this.#has(collection, key) ? id : key;
  }

  /**
   * The key of a dead-letter topic or a schema that the stored resource `referrer` names. The link
   * keeps its target when namespaces are turned on or off.
   */
  linkedKey(referrer: string, name: string, collection: Collection): string {
    const { project, id } = parseResourceName(name, collection);
    const key = projectPrefix(project) + id;
    const mayBeApart = this.areApart ? project !== this.#defaultProject : prefixOfKey(referrer) !== '';
    return mayBeApart && this.#has(collection, key) ? key : id;
  }

  /** Whether a listing of the project shows the resource. */
  includes(project: string, collection: Collection, key: string): boolean {
    const prefix = prefixOfKey(key);
    return this.keyIn(project, collection, key.slice(prefix.length)) === key;
  }

  /** The full name of a resource of any project, for a caller in `project`. */
  shownName(project: string, collection: Collection, key: string): string {
    const ownProject = this.#defaultProject && (this.#creatorOf(collection, key) ?? this.#defaultProject);
    return resourceName(ownProject ?? project, collection, key);
  }

  /** A full name by which operations reach the resource. Throws `precondition` if there is none. */
  reachableName(defaultProject: string, collection: Collection, key: string): string {
    const name = resourceName(defaultProject, collection, key);
    if (this.keyOf(name, collection) === key) return name;
    throw new BrokerError(
      'precondition',
      `${name} was created with other namespace settings. Check NAMESPACES_ENABLE and CONNECTORS_PUB_SUB_DEFAULT_PROJECT.`,
    );
  }

  #has(collection: Collection, key: string): boolean {
    return this.#registry.get(KINDS[collection], key) !== undefined;
  }

  /** The project in a resource's stored name. Schemas have none. */
  #creatorOf(collection: Collection, key: string): string | undefined {
    const entry = this.#registry.get<{ resource?: { name?: string } }>(KINDS[collection], key);
    return entry?.value.resource?.name?.split('/')[1];
  }
}
