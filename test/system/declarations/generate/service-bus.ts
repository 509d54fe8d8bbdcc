import { after, namesOf, type Dice } from './dice.ts';

function entityOf(d: Dice, statuses: readonly string[]): object {
  return {
    status: d.maybe('Active', ...statuses),
    defaultMessageTimeToLive: d.maybe('PT1H', 'P1D'),
    autoDeleteOnIdle: d.maybe('P7D'),
    enableBatchedOperations: d.flag(),
    userMetadata: d.text(),
  };
}

function destinationOf(d: Dice): object {
  const requiresDuplicateDetection = d.maybe(false, false, true);
  return {
    requiresDuplicateDetection,
    duplicateDetectionHistoryTimeWindow: d.maybe('PT1M', 'PT5M'),
    maxSizeInMegabytes: d.maybe(1024, 2048),
    maxMessageSizeInKilobytes: d.maybe(1024, 2048),
    enablePartitioning: d.maybe(false, false, true),
    enableExpress: d.maybe(false, requiresDuplicateDetection !== true),
  };
}

function receiverOf(d: Dice, targets: readonly string[]): object {
  const forwardTo = d.maybe(...targets);
  return {
    lockDuration: d.maybe('PT30S', 'PT2M'),
    maxDeliveryCount: d.maybe(3, 5),
    requiresSession: d.maybe(false, false, forwardTo === undefined),
    deadLetteringOnMessageExpiration: d.flag(),
    forwardTo,
    forwardDeadLetteredMessagesTo: d.maybe(...targets),
  };
}

function ruleOf(d: Dice): object {
  const fields = [
    'correlationId',
    'messageId',
    'to',
    'replyTo',
    'label',
    'sessionId',
    'replyToSessionId',
    'contentType',
  ];
  const correlationFilter = {
    ...Object.fromEntries(fields.map((field) => [field, d.text()])),
    properties: d.pick<object>({ kind: 'a' }, { size: 5 }),
  };
  return {
    ...d.pick<object>({ sqlFilter: 'total > 100' }, { sqlFilter: '1=1' }, { correlationFilter }),
    action: d.maybe("SET priority = 'high'"),
  };
}

export function serviceBusLists(d: Dice) {
  const names = namesOf(d.some('queues', ['a', 'b', 'c'], () => ({})));
  const topics = d.some('topic', ['t', 'u'], (one) => ({
    ...entityOf(one, ['SendDisabled']),
    ...destinationOf(one),
    supportOrdering: one.flag(),
  }));
  return {
    queues: names.map((name) => {
      const one = d.at(`queue ${name}`);
      return {
        name,
        ...entityOf(one, ['ReceiveDisabled']),
        ...destinationOf(one),
        ...receiverOf(one, after(name, names)),
      };
    }),
    topics,
    subscriptions: namesOf(topics).flatMap((topic) =>
      d.some(`subscription ${topic}`, ['one', 'two'], (one) => ({
        topic,
        ...entityOf(one, ['Disabled']),
        ...receiverOf(one, names),
        deadLetteringOnFilterEvaluationExceptions: one.flag(),
        rules: one.maybe(one.some('rule', ['r1', 'r2'], ruleOf)),
      })),
    ),
  };
}
