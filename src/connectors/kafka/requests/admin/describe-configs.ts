import { describeListener } from '../../network/described-listener.ts';
import { failureOf } from '../../session/failures.ts';
import type { Call, Handler } from '../../session/handler.ts';
import { distinct, mapInSlices } from '../../session/lists.ts';
import { requireRight, requireTopic } from '../../session/rights.ts';
import {
  describeBrokerSettings,
  describeSettings,
  type DescribedSetting,
} from '../../topics/described-settings.ts';
import { requireTopicName } from '../../topics/topics.ts';
import { quoted } from '../../wire/errors.ts';
import {
  BROKER,
  BY_RESOURCE,
  GROUP,
  requireGroupResource,
  TOPIC,
  unsupportedType,
  type ConfigResource,
} from './config-resources.ts';
import { invalidRequest } from './outcomes.ts';
import { GROUP_SETTINGS, groupConfigs } from '../../groups/group-settings.ts';
import { requireOnCluster } from '../../session/operations.ts';

export const describeConfigs: Handler<'DescribeConfigs'> = {
  versions: [0, 4],
  async handle({ resources, includeSynonyms }, call) {
    const results = await mapInSlices(distinct(resources, BY_RESOURCE.keyOf), (resource) => {
      const fields = BY_RESOURCE.fieldsOf(resource);
      try {
        const keys = new Set(resource.configurationKeys);
        const configs = settingsOf(resource, call)
          .filter(({ name }) => keys.size === 0 || keys.has(name))
          .map((one) => (includeSynonyms ? one : { ...one, synonyms: [] }));
        return { ...fields, errorMessage: null, configs };
      } catch (caught) {
        return { ...fields, ...failureOf(caught, call) };
      }
    });
    return { results };
  },
};

function settingsOf({ resourceType, resourceName: name }: ConfigResource, call: Call): DescribedSetting[] {
  const { shared, connection } = call;
  if (resourceType === TOPIC) {
    requireRight(call, 'topic', name);
    requireTopicName(name);
    return describeSettings(requireTopic(call, name).configs, shared.config);
  }
  if (resourceType === GROUP) {
    requireGroupResource(call, name);
    return describeSettings(groupConfigs(shared.groupSettings.registry, name), shared.config, GROUP_SETTINGS);
  }
  if (resourceType !== BROKER) throw unsupportedType(resourceType);
  requireOnCluster(call, 'DescribeConfigs');
  // The empty name stands for the defaults that were changed at run time, and there are none.
  if (name === '') return [];
  const broker = shared.brokers.viewOf(connection).brokers.find(({ nodeId }) => String(nodeId) === name);
  if (broker === undefined) throw invalidRequest(`No broker has the id ${quoted(name)}.`);
  return describeBrokerSettings(
    broker.nodeId,
    shared.config,
    describeListener(shared.config, connection, broker),
  );
}
