import type { Handler } from '../../session/handler.ts';
import { channelOf } from '../../topics/names.ts';
import { allTopics } from '../../topics/topics.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { BROKER, GROUP, TOPIC } from './config-resources.ts';
import { GROUP_CONFIG_KIND } from '../../groups/group-settings.ts';
import { groupChannelOf } from '../../session/rights.ts';
import { clusterRefusal } from '../../session/operations.ts';

/** Loggers and client metrics have no settings here, so none are listed. */
const TYPES_WITHOUT_SETTINGS = [8, 16];
const TYPES = new Set([TOPIC, BROKER, GROUP, ...TYPES_WITHOUT_SETTINGS]);

/** Version 0 asks only for client metrics. In later versions, an empty list stands for every type. */
export const listConfigResources: Handler<'ListConfigResources'> = {
  versions: [0, 1],
  handle({ resourceTypes }, call) {
    const { client, shared, connection, version } = call;
    const refusal = clusterRefusal(call, 'DescribeConfigs');
    if (refusal !== undefined) return refusal;
    if (resourceTypes.some((type) => !TYPES.has(type))) return { errorCode: ErrorCode.UNSUPPORTED_VERSION };
    const isAsked = (type: number): boolean =>
      version > 0 && (resourceTypes.length === 0 || resourceTypes.includes(type));
    const brokers = isAsked(BROKER) ? shared.brokers.viewOf(connection).brokers : [];
    const topics = isAsked(TOPIC) ? allTopics(client.broker.registry) : [];
    const groups = isAsked(GROUP) ? shared.groupSettings.registry.list(GROUP_CONFIG_KIND) : [];
    return {
      configResources: [
        ...groups
          .filter(({ key }) => client.sees('log', groupChannelOf(key)))
          .map(({ key }) => ({ resourceType: GROUP, resourceName: key })),
        ...brokers.map(({ nodeId }) => ({ resourceType: BROKER, resourceName: String(nodeId) })),
        ...topics
          .filter(({ name }) => client.sees('log', channelOf(name)))
          .map(({ name }) => ({ resourceType: TOPIC, resourceName: name })),
      ],
    };
  },
};
