// Declared settings of a name that exists without them: those of a group, and the base of quotas.
import { isIdentified } from '../../../core/access/authority.ts';
import type { DeclaredKind, Present } from '../../kit/declared/declared-kinds.ts';
import { canonicalState } from '../../kit/declared/states.ts';
import type { Actor, Definition } from '../../kit/resources/resources.ts';
import type { KafkaConfig } from '../config.ts';
import { DEAD_LETTER_TOPIC, deadLetterChoiceOf, groupConfigs } from '../groups/group-settings.ts';
import { requireSources } from '../requests/admin/dead-letter-sources.ts';
import { withoutEmpty } from '../resources/operations.ts';
import { KAFKA_RIGHTS } from '../session/declarations.ts';
import { groupChannelOf, requireRight } from '../session/rights.ts';
import type { Shared } from '../shared.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';

export const HOLDS_NOTHING = { links: [], isStore: false, queues: [], logs: [] } as const;

const SET = 'set ';
const UNSET = 'unset ';

interface SettingsParts<D, Settings> extends Pick<DeclaredKind, 'kind' | 'type'> {
  keyOf(definition: D): string;
  settingsOf(definition: D): Settings;
  read(key: string): Settings;
  /** Replaces all settings. Undefined removes them. */
  write(actor: Actor, key: string, settings: Settings | undefined): Promise<void>;
  describe(key: string): Pick<Present, 'name' | 'isVisibleTo' | 'requireControl'>;
}

/** The resource exists while it has a setting. An entry without any declares that there are none, which is a resource that always exists. */
export function settingsKind<D extends Definition, Settings extends object>(
  parts: SettingsParts<D, Settings>,
): DeclaredKind<D> {
  const isEmpty = (settings: Settings): boolean => Object.keys(canonicalState(settings)).length === 0;
  const keyIn = (id: string): string => id.slice(id.indexOf(' ') + 1);
  const write = (actor: Actor, definition: D): Promise<void> =>
    parts.write(actor, parts.keyOf(definition), parts.settingsOf(definition));
  return {
    kind: parts.kind,
    type: parts.type,
    idOf: (definition) => (isEmpty(parts.settingsOf(definition)) ? UNSET : SET) + parts.keyOf(definition),
    present(id) {
      const settings = parts.read(keyIn(id));
      if (id.startsWith(SET) && isEmpty(settings)) return undefined;
      return { ...HOLDS_NOTHING, ...parts.describe(keyIn(id)), state: canonicalState(settings) };
    },
    create: write,
    conform: (actor, _id, definition) => write(actor, definition),
    remove: async (actor, id) => (id.startsWith(SET) ? parts.write(actor, keyIn(id), undefined) : undefined),
  };
}

/** The coordinator of a plan's scratch copy never starts. The owner's rights are checked again for each copied record. */
function unlessStarting(caught: unknown): void {
  if (!(caught instanceof KafkaError && caught.code === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)) throw caught;
}

export function groupSettingsKind(shared: Shared): DeclaredKind<KafkaConfig['groups'][number]> {
  const { groupSettings, authorizer } = shared;
  const rights = KAFKA_RIGHTS.AlterConfigs;
  return settingsKind({
    kind: 'kafka-group-settings',
    type: 'Kafka group configuration',
    keyOf: ({ name }) => name,
    settingsOf: ({ configs }) => withoutEmpty(configs),
    read: (name) => groupConfigs(groupSettings.registry, name),
    async write({ client }, name, configs = {}) {
      requireRight({ client, rights }, 'group', name);
      const isOwner = isIdentified(client) && authorizer.clients.hasRules;
      const owner = isOwner
        ? { principal: client.principal, origin: client.origin, generation: client.generation() }
        : undefined;
      const choice = deadLetterChoiceOf(configs, owner);
      // The broker writes a group's dead letters, so whoever chooses their topic must be allowed to write to it.
      if (choice.namesTopic)
        requireRight({ client, rights }, 'deadLetterTopic', configs[DEAD_LETTER_TOPIC]?.trim() ?? '');
      if (isOwner) await requireSources({ client, shared }, name, choice).catch(unlessStarting);
      await groupSettings.update(name, () => configs, choice);
    },
    describe: (name) => ({
      name,
      isVisibleTo: (client) => client.sees('log', groupChannelOf(name)),
      requireControl: (client) => requireRight({ client, rights }, 'group', name),
    }),
  });
}
