// Creates, changes and deletes topics and subscriptions through the API's own operations.
import { create, toJson, type DescField, type JsonObject, type Message } from '@bufbuild/protobuf';
import { FieldMaskSchema } from '@bufbuild/protobuf/wkt';
import { isDeepStrictEqual } from 'node:util';
import { isIdentified } from '../../../core/access/authority.ts';
import { BROKER_ITSELF } from '../../../core/access/own-authority.ts';
import { FixedFields, type DeclaredKind } from '../../kit/declared/declared-kinds.ts';
import type { Actor, ResourceOperations } from '../../kit/resources/resources.ts';
import { withDefaults } from '../registry/subscription-rules.ts';
import type { Subscription } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import {
  callApi,
  fullName,
  messageOf,
  SUBSCRIPTIONS,
  type Api,
  type Declared,
  type ServicesOf,
} from './definitions.ts';

/** The fields that say which resource it is, or that only the server sets. */
export const NOT_SETTINGS: ReadonlySet<string> = new Set([
  'name',
  'state',
  'satisfiesPzs',
  'topicMessageRetentionDuration',
  'analyticsHubSubscriptionInfo',
]);

/** `update` sets the fields that a definition lists. `conform` also returns the others to their defaults. */
export function operationsOf(
  servicesOf: ServicesOf,
  api: Api,
): ResourceOperations<Declared> & Pick<DeclaredKind<Declared>, 'conform'> {
  const { noun, collection, schema, keyFields } = api;
  const field = noun.toLowerCase();
  const own = servicesOf(BROKER_ITSELF);
  const { catalog, config } = own;
  const { projects } = catalog;
  const { defaultProject } = config;
  const nameOf = (id: string): string => projects.reachableName(defaultProject, collection, id);
  const differingFields = (id: string, wanted: Message): readonly DescField[] => {
    const left = toJson(api.message, wanted) as JsonObject;
    const right = toJson(api.message, api.current(own, nameOf(id))) as JsonObject;
    // A topic may be known under several projects, so its key is compared.
    const isSame = (name: string): boolean =>
      name === 'topic'
        ? left[name] === right[name] ||
          projects.keyOf((wanted as Subscription).topic, 'topics') ===
            catalog.subscription(id)?.record.topicId
        : isDeepStrictEqual(left[name], right[name]);
    return api.message.fields.filter(({ jsonName }) => jsonName !== 'name' && !isSame(jsonName));
  };
  const hasOwner = (id: string): boolean =>
    api === SUBSCRIPTIONS && catalog.subscription(id)?.record.owner !== undefined;
  const store = async (actor: Actor, resource: Message, fields: readonly string[]): Promise<void> => {
    if (fields.length === 0) return;
    const updateMask = create(FieldMaskSchema, { paths: [...new Set(fields)] });
    await callApi(servicesOf, actor, `update${noun}`, { [field]: resource, updateMask });
  };
  return {
    schema,
    keyFields,
    idOf: ({ name, project = defaultProject }) =>
      projects.keyOf(fullName(project, collection, name), collection),
    create: (actor, definition) =>
      callApi(servicesOf, actor, `create${noun}`, messageOf(api, definition, defaultProject)),
    async update(actor, id, given, cleared) {
      // Without its topic or endpoint, the rest of these structures means nothing.
      const emptied = [
        ...cleared.namesIn(),
        ...(cleared.has('deadLetterPolicy', 'deadLetterTopic') ? ['deadLetterPolicy'] : []),
        ...(cleared.has('pushConfig', 'pushEndpoint') ? ['pushConfig'] : []),
      ];
      const definition = { ...given, ...Object.fromEntries(emptied.map((name) => [name, null])) };
      const wanted = messageOf(api, definition, defaultProject);
      const paths = differingFields(id, wanted)
        .filter(({ name, jsonName }) => jsonName in definition || name in definition)
        .map(({ name }) => name);
      // Naming the same endpoint again takes over a paused subscription.
      if (hasOwner(id) && 'pushConfig' in definition) paths.push('push_config');
      await store(actor, wanted, paths);
    },
    async conform(actor, id, definition) {
      const given = messageOf(api, definition, defaultProject);
      const wanted =
        api === SUBSCRIPTIONS ? withDefaults(given as Subscription, config.defaultAckDeadlineSeconds) : given;
      const differing = differingFields(id, wanted).filter(({ jsonName }) => !NOT_SETTINGS.has(jsonName));
      const fixed = differing.filter(({ name }) => !api.mutable.has(name));
      if (fixed.length > 0) throw new FixedFields(fixed.map(({ jsonName }) => jsonName));
      const paths = differing.map(({ name }) => name);
      // What the configuration declares has no owner.
      if (hasOwner(id) && !isIdentified(actor.client)) paths.push('push_config');
      await store(actor, Object.assign(wanted, { name: nameOf(id) }), paths);
    },
    delete: (actor, { id }) => callApi(servicesOf, actor, `delete${noun}`, { [field]: nameOf(id) }),
  };
}
