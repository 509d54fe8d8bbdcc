import type { HiddenInTrace } from '../../kit/resources/trace-mentions.ts';
import { groupChannelOf } from '../session/rights.ts';
import { PREFIX } from '../topics/names.ts';

const GROUP_LABEL = 'group ';

/** A group as the consumer in message events. */
export function groupNameOf(groupId: string): string {
  return GROUP_LABEL + groupId;
}

export const hiddenGroups: HiddenInTrace =
  (client) =>
  ({ resource, consumer = '' }) =>
    resource.startsWith(PREFIX) &&
    consumer.startsWith(GROUP_LABEL) &&
    !client.sees('log', groupChannelOf(consumer.slice(GROUP_LABEL.length)));
