import { declarationsIn, type Declaration } from '../../kit/resources/declarations.ts';
import type { AwsConfig } from '../config/config.ts';
import { eventDeclarations } from '../events/declared/declarations.ts';
import { keyOf } from '../shared/namespaces.ts';

/** These attributes may name queues that come later in the file. */
const REDRIVE_ATTRIBUTES: ReadonlySet<string> = new Set(['RedrivePolicy', 'RedriveAllowPolicy']);

/**
 * The resources that the configuration declares. Subscriptions of URLs are listed separately, because their endpoints
 * confirm through the listener.
 */
export function declarationsOf(config: AwsConfig): {
  readonly beforeListening: readonly Declaration[];
  readonly afterListening: readonly Declaration[];
} {
  const { queues, topics } = config;
  const allQueues = declarationsIn('connectors.aws.queues', 'sqs-queue', queues);
  const withoutRedrive = allQueues.map(({ definition, ...declaration }) => {
    const { name, region, accountId, attributes, tags } = definition;
    const others = Object.entries(attributes).filter(([key]) => !REDRIVE_ATTRIBUTES.has(key));
    return {
      ...declaration,
      definition: { name, region, accountId, attributes: Object.fromEntries(others), tags },
      onlyIfMissing: true,
    };
  });
  const allTopics = declarationsIn('connectors.aws.topics', 'sns-topic', topics);
  const subscriptions = allTopics.flatMap(({ place, definition: topic }) =>
    topic.subscriptions.map((subscription, i) => ({
      place: `${place}.subscriptions[${i}]`,
      kind: 'sns-subscription',
      definition: { topic: keyOf(config, topic.name, topic), ...subscription },
    })),
  );
  const ofQueues = subscriptions.filter(({ definition }) => definition.url === undefined);
  return {
    beforeListening: [
      ...withoutRedrive,
      ...allQueues,
      ...allTopics,
      ...ofQueues,
      ...eventDeclarations(config),
      ...scheduleDeclarations(config),
    ],
    afterListening: subscriptions.filter(({ definition }) => definition.url !== undefined),
  };
}

/** The configuration's schedule groups, those that its schedules name, and then the schedules. */
function scheduleDeclarations({ scheduleGroups, schedules }: AwsConfig): readonly Declaration[] {
  const declared = declarationsIn('connectors.aws.schedules', 'scheduler-schedule', schedules);
  const named = declared.flatMap(({ place, definition: { group: name, region, accountId } }) =>
    name === undefined
      ? []
      : [{ place, kind: 'scheduler-group', definition: { name, region, accountId }, onlyIfMissing: true }],
  );
  return [
    ...declarationsIn('connectors.aws.scheduleGroups', 'scheduler-group', scheduleGroups),
    ...named,
    ...declared,
  ];
}
