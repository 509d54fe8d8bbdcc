/* The operators of SNS's filter policies and EventBridge's patterns, each with values that just match and just miss. */
import { arnOf } from '../../support/uniform-clients/aws.ts';
import { eventBridge } from '../../support/uniform-clients/eventbridge.ts';
import { sns } from '../../support/uniform-clients/sns.ts';
import type { Conversation, Talk } from './talk.ts';

type Row = readonly [rule: object, hits: readonly unknown[], misses: readonly unknown[]];

const COMMON: readonly Row[] = [
  [
    ['a', 0],
    ['a', 0, ['x', 'a']],
    ['A', 'ab', 1, ['x']],
  ],
  [[{ prefix: 'ab' }], ['ab', 'abc'], ['cab', 'Ab']],
  [[{ suffix: 'ab' }], ['ab', 'cab'], ['abc', 'aB']],
  [[{ 'equals-ignore-case': 'aB' }], ['Ab'], ['abc']],
  [[{ wildcard: 'ab*b*ba' }], ['abbba', 'abxbxba'], ['abba', 'xabbba', 'abbbax']],
  [[{ wildcard: 'a*a' }], ['aa'], ['a']],
  [[{ 'anything-but': ['a', 'b'] }], ['ab', ['a', 'c']], ['b', ['a', 'b']]],
  [[{ 'anything-but': [0, 5] }], [1], [0, 5]],
  [[{ 'anything-but': { prefix: 'a' } }], ['ba'], ['ab']],
  [[{ 'anything-but': { wildcard: '*a' } }], ['ab'], ['ba']],
  [[{ numeric: ['=', 1.5] }], [1.5], [1, 2]],
  [[{ numeric: ['>', -1, '<', 1] }], [0, [5, 0.5]], [-1, 1, '0']],
  [[{ numeric: ['>=', 0, '<=', 1] }], [0, 1], [-0.5, 1.5]],
  [[{ cidr: '10.0.2.0/23' }], ['10.0.2.0', '10.0.3.255'], ['10.0.1.255', '10.0.4.0']],
  [[{ exists: true }], [0], []],
];

const IN_BODIES: readonly Row[] = [
  [
    [null, false],
    [null, false],
    ['null', 'false', true, 0],
  ],
  [
    { a: ['x'], b: { c: [1] } },
    [{ a: 'x', b: { c: 1 } }, [{ a: 'x', b: [{ c: 2 }, { c: 1 }] }]],
    [{ a: 'x', c: 1 }, { b: { c: 1 } }],
  ],
  [{ a: [1], b: [{ exists: false }] }, [{ a: 1 }], [{ a: 1, b: 0 }]],
  [
    { a: [1], $or: [{ b: [1] }, { c: [1], d: [1] }] },
    [
      { a: 1, b: 1 },
      { a: 1, c: 1, d: 1 },
    ],
    [{ b: 1 }, { a: 1, c: 1 }],
  ],
];

const IN_EVENTS: readonly Row[] = [
  [[{ prefix: { 'equals-ignore-case': 'aB' } }], ['Abc'], ['cab']],
  [[{ suffix: { 'equals-ignore-case': 'aB' } }], ['cAb'], ['abc']],
  [[{ 'anything-but': { suffix: ['a', 'c'] } }], ['ab'], ['ba', 'bc']],
  [[{ 'anything-but': { 'equals-ignore-case': ['a', 'B'] } }], ['ab'], ['A', 'b']],
  [[{ wildcard: 'a\\*' }], ['a*'], ['ab']],
  [[{ cidr: '2001:db8::/33' }], ['2001:db8:7fff::1'], ['2001:db8:8000::']],
  [[{ exists: true }], [null, ''], [{ a: 1 }]],
];

function toAttribute(value: unknown): { DataType: string; StringValue: string } {
  if (typeof value === 'string') return { DataType: 'String', StringValue: value };
  return { DataType: Array.isArray(value) ? 'String.Array' : 'Number', StringValue: JSON.stringify(value) };
}

const toBody = (v: unknown): string => JSON.stringify({ v });

async function filterPolicies(t: Talk): Promise<void> {
  const client = await t.world.connect(sns);
  const TopicArn = arnOf('sns', await t.create(client));
  const consumer = await client.consume(t.name);
  const { SubscriptionArn } = (await client.sns.listSubscriptionsByTopic({ TopicArn })).Subscriptions![0]!;
  const set = (AttributeName: string, AttributeValue: string) =>
    client.sns.setSubscriptionAttributes({ SubscriptionArn, AttributeName, AttributeValue });
  for (const isBody of [false, true]) {
    if (isBody) await set('FilterPolicyScope', 'MessageBody');
    for (const [rule, hits, misses] of isBody ? [...COMMON, ...IN_BODIES] : COMMON) {
      await set('FilterPolicy', toBody(rule));
      const PublishBatchRequestEntries = [undefined, ...misses, ...hits].map((v, i) => ({
        Id: String(i),
        Message: toBody(v),
        MessageAttributes: isBody || v === undefined ? undefined : { v: toAttribute(v) },
      }));
      await client.sns.publishBatch({ TopicArn, PublishBatchRequestEntries });
      await t.drains(toBody(rule), consumer, hits.map(toBody).join(' '));
    }
  }
}

async function eventPatterns(t: Talk): Promise<void> {
  const client = await t.world.connect(eventBridge);
  const name = await t.create(client);
  const consumer = await (await t.world.connect(sns)).consume(name);
  await client.events.putTargets({
    EventBusName: name,
    Rule: name,
    Targets: [{ Id: 'queue', Arn: arnOf('sqs', name), InputPath: '$.detail' }],
  });
  for (const [v, hits, misses] of [...COMMON, ...IN_BODIES, ...IN_EVENTS]) {
    await client.events.putRule({
      EventBusName: name,
      Name: name,
      EventPattern: JSON.stringify({ detail: { v } }),
    });
    await client.put(name, [undefined, ...misses, ...hits].map(toBody));
    await t.drains(toBody(v), consumer, hits.map(toBody).join(' '));
  }
}

export const PATTERNS: readonly Conversation[] = [filterPolicies, eventPatterns];
