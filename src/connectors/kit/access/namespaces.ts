import * as v from 'valibot';
import type { Log } from '../../../base/log.ts';
import { switchSetting } from '../../../input/schemas/settings.ts';

/** The `namespaces` group, which the descriptors of all connectors with namespaces share. */
export const namespaceSettings = v.object({
  enable: switchSetting(
    'Keep the resources of different AWS accounts, AWS regions and Pub/Sub projects apart. When off, resources of the ' +
      'same name are one resource.',
  ),
});

/*
 * A resource's key is its id in the registry and the end of its channel name. In the default namespace the key is the resource's
 * name. Elsewhere it is `@{namespace}/{name}`. No legal name starts with `@` or contains `/`, so keys cannot collide.
 */

/** What the keys of a namespace other than the default one start with. */
export function keyPrefix(namespace: string): string {
  return `@${namespace}/`;
}

/** The prefix of a key's namespace: '' for the default one. */
export function prefixOfKey(key: string): string {
  return key.startsWith('@') ? key.slice(0, key.lastIndexOf('/') + 1) : '';
}

/** The name that the protocol's clients use. */
export function nameOfKey(key: string): string {
  return key.slice(prefixOfKey(key).length);
}

/** The most recent names that are remembered for the hint. */
const NAMES_MAX = 4_096;
/** Longer names and namespaces are not legal in any protocol. */
const NAME_CHARS_MAX = 300;

/** For each broker, the namespace that first used each name, or `logged` once the hint has been given. */
const FIRST_USERS = new WeakMap<object, Map<string, string> | 'logged'>();

/** Records that a namespace uses a resource while namespaces are off. Logs one hint, when a second one uses the same name. */
export function noteNameUse(
  { broker, log }: { readonly broker: object; readonly log: Log },
  { type, name, namespace }: { readonly type: string; readonly name: string; readonly namespace: string },
): void {
  const users = FIRST_USERS.get(broker) ?? new Map<string, string>();
  if (users === 'logged' || name.length > NAME_CHARS_MAX || namespace.length > NAME_CHARS_MAX) return;
  const resource = `${type} '${name}'`;
  const first = users.get(resource) ?? namespace;
  if (first === namespace) {
    FIRST_USERS.set(broker, users.set(resource, namespace));
    if (users.size > NAMES_MAX) users.delete(users.keys().next().value ?? '');
    return;
  }
  FIRST_USERS.set(broker, 'logged');
  log.warn(
    `Clients of ${first} and of ${namespace} share the ${resource}. Set NAMESPACES_ENABLE=true to keep projects, ` +
      'accounts and regions apart',
  );
}
