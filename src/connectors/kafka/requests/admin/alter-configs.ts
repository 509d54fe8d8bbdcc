import type { Call, Handler } from '../../session/handler.ts';
import { repeatedKeys } from '../../session/lists.ts';
import { requireRight, requireTopic } from '../../session/rights.ts';
import {
  defaultOf,
  invalidConfig,
  itemsOf,
  settingOf,
  TOPIC_TABLE,
  type TopicConfigs,
} from '../../topics/topic-settings.ts';
import { quoted } from '../../wire/errors.ts';
import type { AlterConfigsResponse } from '../../wire/gen/messages.ts';
import {
  BROKER,
  BY_RESOURCE,
  GROUP,
  requireGroupResource,
  TOPIC,
  unsupportedType,
  type ConfigResource,
} from './config-resources.ts';
import { changeEach, invalidRequest } from './outcomes.ts';
import { DEAD_LETTER_TOPIC, deadLetterChoiceOf, GROUP_SETTINGS } from '../../groups/group-settings.ts';
import { requireOnCluster } from '../../session/operations.ts';
import type { DeadLetterChoice } from '../../groups/dead-letter-owners.ts';
import { requireSources } from './dead-letter-sources.ts';

const SET = 0;
const DELETE = 1;
const APPEND = 2;
const SUBTRACT = 3;

interface Edit {
  readonly name: string;
  readonly value: string | null;
  readonly configOperation?: number;
}

interface AlteredResource extends ConfigResource {
  readonly configs: readonly Edit[];
}

interface AlterRequest {
  readonly resources: readonly AlteredResource[];
  readonly validateOnly: boolean;
}

/** Replaces all settings of a topic or a group. */
export const alterConfigs: Handler<'AlterConfigs'> = {
  versions: [0, 2],
  handle: (request, call) => alter(request, call, () => ({})),
};

/** Changes the listed settings, and keeps the others. */
export const incrementalAlterConfigs: Handler<'IncrementalAlterConfigs'> = {
  versions: [0, 1],
  handle: (request, call) => alter(request, call, (current) => current),
};

async function alter(
  { resources, validateOnly }: AlterRequest,
  call: Call,
  keptOf: (current: TopicConfigs) => TopicConfigs,
): Promise<AlterConfigsResponse> {
  const { client, shared } = call;
  const responses = await changeEach<AlteredResource, ConfigResource>(
    resources,
    call,
    BY_RESOURCE,
    async (resource): Promise<undefined> => {
      const { resourceType, resourceName, configs: edits } = resource;
      if (resourceType === BROKER) requireOnCluster(call, 'AlterConfigs');
      if (resourceType === BROKER)
        throw invalidRequest(
          "Broker settings are read-only. Change connectors.kafka in Polymq's configuration instead.",
        );
      if (resourceType === GROUP) requireGroupResource(call, resourceName);
      else if (resourceType === TOPIC) requireTopic(call, resourceName);
      else throw unsupportedType(resourceType);
      const [repeated] = repeatedKeys(edits, ({ name }) => name);
      if (repeated !== undefined)
        throw invalidRequest(`The request names the setting ${quoted(repeated)} more than once.`);
      if (resourceType === GROUP) {
        const choice = choiceOf(edits, call);
        await requireSources(call, resourceName, choice);
        await shared.groupSettings.update(
          resourceName,
          (old) => editedGroup(keptOf(old), edits, call),
          choice,
          validateOnly,
        );
        if (!validateOnly) client.noteChange('AlterGroupConfigs', resourceName);
        return;
      }
      await shared.topics.update(
        client.broker,
        resourceName,
        (topic) => ({ configs: edited(keptOf(topic.configs), edits, call) }),
        { validateOnly },
      );
    },
  );
  return { responses };
}

function choiceOf(edits: readonly Edit[], { client, shared }: Call): DeadLetterChoice {
  const set = edits.filter(({ configOperation = SET }) => configOperation === SET);
  const { principal, origin } = client;
  return deadLetterChoiceOf(
    Object.fromEntries(set.map(({ name, value }) => [name, value])),
    shared.authorizer.clients.hasRules ? { principal, origin, generation: client.generation() } : undefined,
  );
}

/** The broker writes a group's dead letters, so whoever chooses their topic must be allowed to write to it. */
function editedGroup(kept: TopicConfigs, edits: readonly Edit[], call: Call): TopicConfigs {
  const configs = edited(kept, edits, call, GROUP_SETTINGS);
  const target = configs[DEAD_LETTER_TOPIC]?.trim() ?? '';
  const asProducer = { ...call, client: call.connection.login.access.clientFor('Produce') };
  if (target !== '' && target !== kept[DEAD_LETTER_TOPIC])
    requireRight(asProducer, 'deadLetterTopic', target);
  return configs;
}

function edited(
  kept: TopicConfigs,
  edits: readonly Edit[],
  { shared }: Call,
  table = TOPIC_TABLE,
): TopicConfigs {
  const configs = new Map(Object.entries(kept));
  for (const { name, value, configOperation = SET } of edits) {
    if (configOperation === DELETE) {
      configs.delete(name);
      continue;
    }
    if (value === null) throw invalidRequest(`Null value not supported for ${quoted(name)}.`);
    const { type } = settingOf(name, table);
    if (configOperation === SET) configs.set(name, value);
    else if (configOperation !== APPEND && configOperation !== SUBTRACT)
      throw invalidRequest(`The operation ${configOperation} on ${name} is unknown.`);
    else if (type !== 'list')
      throw invalidConfig(`Cannot append to or subtract from ${name}, because it is not a list.`);
    else {
      const current = itemsOf(configs.get(name) ?? defaultOf(name, shared.config));
      const given = new Set(itemsOf(value));
      const items =
        configOperation === APPEND ? [...current, ...given] : current.filter((one) => !given.has(one));
      configs.set(name, items.join(','));
    }
  }
  return Object.fromEntries(configs);
}
