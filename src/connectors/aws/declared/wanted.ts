// Turns the AWS lists of one file into declarations.
import { BrokerError } from '../../../core/errors.ts';
import {
  declarationsIn,
  listsAt,
  type Declaration,
  type DeclaredLists,
} from '../../kit/declared/declared-kinds.ts';
import type { AwsConfig } from '../config/config.ts';
import type { DeclaredQueue } from '../config/sqs-sns-schema.ts';
import { DEFAULT_BUS } from '../event-model/events/names.ts';
import { DEFAULT_GROUP } from '../event-model/scheduler/names.ts';
import { keyOf } from '../shared/namespaces.ts';

const GROUP = 'connectors.aws';

/** `config` gives the default region and account. */
export function wantedResources(config: AwsConfig, lists: DeclaredLists): readonly Declaration[] {
  const list = listsAt<AwsConfig>(lists, GROUP);
  return [
    ...wantedQueues(list('queues')),
    ...wantedTopics(config, list('topics')),
    ...declarationsIn(`${GROUP}.apiDestinations`, 'eventbridge-destination', list('apiDestinations')),
    ...wantedBuses(config, list('buses')),
    ...wantedSchedules(config, list('scheduleGroups'), list('schedules')),
  ];
}

function wantedQueues(queues: readonly DeclaredQueue[]): readonly Declaration[] {
  const declared = declarationsIn(`${GROUP}.queues`, 'sqs-queue', queues).map((declaration) => {
    const { deadLetter, attributes: all, ...queue } = declaration.definition;
    const { RedrivePolicy: policy, ...attributes } = all;
    if (deadLetter !== undefined && policy !== undefined)
      throw new BrokerError(
        'invalid-argument',
        `${declaration.place}: deadLetter is a short form of attributes.RedrivePolicy. Give only one of them`,
      );
    if ((deadLetter ?? policy) === undefined) return declaration;
    return { ...declaration, withoutReferences: { ...queue, attributes } };
  });
  // A queue says who may use it for dead letters before the others ask for that.
  const rank = (one: (typeof declared)[number]): number =>
    'withoutReferences' in one ? ('RedriveAllowPolicy' in one.definition.attributes ? 1 : 2) : 0;
  return declared.sort((a, b) => rank(a) - rank(b));
}

function wantedTopics(config: AwsConfig, topics: AwsConfig['topics']): readonly Declaration[] {
  return declarationsIn(`${GROUP}.topics`, 'sns-topic', topics).flatMap(
    ({ place, kind, definition: { subscriptions, ...topic } }) => [
      { place, kind, definition: topic },
      ...subscriptions.map((subscription, i) => ({
        place: `${place}.subscriptions[${i}]`,
        kind: 'sns-subscription',
        definition: { topic: keyOf(config, topic.name, topic), ...subscription },
      })),
    ],
  );
}

function wantedBuses(config: AwsConfig, buses: AwsConfig['buses']): readonly Declaration[] {
  return declarationsIn(`${GROUP}.buses`, 'eventbridge-bus', buses).flatMap(
    ({ place, kind, definition: { rules, archives, ...definition } }) => {
      const bus = keyOf(config, definition.name, definition);
      const onBus = <D extends object>(parts: readonly D[]): (D & { bus: string })[] =>
        parts.map((part) => ({ bus, ...part }));
      // Several files may have rules on the default bus, so only one that gives the bus a setting declares it.
      const isUnset =
        definition.name === DEFAULT_BUS && (definition.description ?? definition.tags) === undefined;
      return [
        ...(isUnset ? [] : [{ place, kind, definition }]),
        ...declarationsIn(`${place}.rules`, 'eventbridge-rule', onBus(rules)),
        ...declarationsIn(`${place}.archives`, 'eventbridge-archive', onBus(archives)),
      ];
    },
  );
}

function wantedSchedules(
  config: AwsConfig,
  groups: AwsConfig['scheduleGroups'],
  schedules: AwsConfig['schedules'],
): readonly Declaration[] {
  const declared = declarationsIn(`${GROUP}.schedules`, 'scheduler-schedule', schedules);
  const known = new Set(groups.map((group) => keyOf(config, group.name, group)));
  const implied: Declaration[] = [];
  for (const { place, definition } of declared) {
    const { group: name = DEFAULT_GROUP, region, accountId } = definition;
    const key = keyOf(config, name, definition);
    if (name === DEFAULT_GROUP || known.has(key)) continue;
    known.add(key);
    implied.push({
      place,
      kind: 'scheduler-group',
      definition: { name, region, accountId },
      isImplied: true,
    });
  }
  return [...declarationsIn(`${GROUP}.scheduleGroups`, 'scheduler-group', groups), ...implied, ...declared];
}
