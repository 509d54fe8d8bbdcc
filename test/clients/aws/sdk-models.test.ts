import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import * as sns from '@aws-sdk/client-sns';
import * as sqs from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SNS_OPERATIONS } from '../../../src/connectors/aws/sns/operations/index.ts';
import { readSystemSelection } from '../../../src/connectors/aws/sqs/receiving/attribute-selection.ts';
import { SQS_OPERATIONS } from '../../../src/connectors/aws/sqs/operations/index.ts';
import { isQueueAttributeName } from '../../../src/connectors/aws/sqs/queues/queue-attributes.ts';
import type { Shape } from '../../../src/connectors/aws/wire/shape.ts';
import { startAwsServer, type AwsServer } from './aws-server.ts';
import { queueArn, Topics } from './sns-rig.ts';

/** What the installed SDKs have and Polymq knowingly lacks. After an SDK update, implement each addition or list it here. */
const LACKING = {
  // AWS reserves these members and does not implement them.
  sqs: [
    'ReceiveMessage.output.Messages.MessageAttributes',
    'SendMessage.input.MessageAttributes',
    'SendMessage.input.MessageSystemAttributes',
    'SendMessageBatch.input.Entries.MessageAttributes',
    'SendMessageBatch.input.Entries.MessageSystemAttributes',
  ].flatMap((path) => [`${path}.StringListValues`, `${path}.BinaryListValues`]),
  // Polymq sends no SMS, so this list is always empty.
  sns: ['CreatedAt', 'Status', 'Iso2CountryCode', 'RouteType', 'NumberCapabilities'].map(
    (name) => `ListOriginationNumbers.output.PhoneNumbers.${name}`,
  ),
} satisfies Record<string, string[]>;

/** The first element of a Smithy schema, which is an array. */
const SchemaType = { list: 1, map: 2, structure: 3, operation: 9 } as const;

/** Follows lazy references, and references that carry a member's traits. */
function resolved(reference: unknown): readonly unknown[] {
  if (typeof reference === 'function') return resolved((reference as () => unknown)());
  if (!Array.isArray(reference)) return [];
  return reference.length === 2 ? resolved(reference[0]) : reference;
}

/** The paths of the model's members that our shape does not have. */
function missingMembers(reference: unknown, ours: Shape | undefined, path: string): string[] {
  const [type, , , , first, second] = resolved(reference);
  if (type === SchemaType.list)
    return missingMembers(first, ours?.kind === 'list' ? ours.item : undefined, path);
  if (type === SchemaType.map)
    return missingMembers(second, ours?.kind === 'map' ? ours.value : undefined, path);
  if (type !== SchemaType.structure) return [];
  return (first as string[]).flatMap((name, i) => {
    const member = ours?.kind === 'structure' ? ours.fields[name] : undefined;
    return member === undefined
      ? [`${path}.${name}`]
      : missingMembers((second as unknown[])[i], member, `${path}.${name}`);
  });
}

describe.each([
  ['sqs', sqs, SQS_OPERATIONS],
  ['sns', sns, SNS_OPERATIONS],
] as const)('the model of %s', (service, sdk, operations) => {
  const model = Object.entries(sdk)
    .filter(([name, value]) => name.endsWith('$') && resolved(value)[0] === SchemaType.operation)
    .map(([name, value]) => ({ name: name.slice(0, -1), schema: resolved(value) }));

  it('has every operation that Polymq serves', () => {
    expect(model.map(({ name }) => name)).toEqual(expect.arrayContaining([...operations.keys()]));
  });

  it('has no other operations and members than Polymq, except the listed ones', () => {
    const missing = model.flatMap(({ name, schema: [, , , , input, output] }) => {
      const ours = operations.get(name);
      if (ours === undefined) return [name];
      return [
        ...missingMembers(input, ours.input, `${name}.input`),
        ...missingMembers(output, ours.output, `${name}.output`),
      ];
    });
    expect(missing).toEqual(LACKING[service]);
  });
});

it('knows every attribute name of SQS', () => {
  expect(
    Object.values(sqs.QueueAttributeName).filter((name) => name !== 'All' && !isQueueAttributeName(name)),
  ).toEqual([]);
  expect(() => readSystemSelection([Object.values(sqs.MessageSystemAttributeName)])).not.toThrow();
});

describe('the attribute names of SNS', () => {
  /** Attribute values, which the documentation formats like names. */
  const VALUES = [
    'Topic',
    'MessageGroup',
    'MessageAttributes',
    'MessageBody',
    'Completed',
    'Failed',
    'Pending',
  ];
  const folder = dirname(createRequire(import.meta.url).resolve('@aws-sdk/client-sns/package.json'));
  const declarations = readFileSync(join(folder, 'dist-types/models/models_0.d.ts'), 'utf8');

  /** SNS has no enum of attribute names. Its model lists them in the documentation of each structure. */
  function documented(...structures: string[]): string[] {
    const names = structures.flatMap((structure) => {
      const start = declarations.indexOf(`export interface ${structure} {`);
      const text = declarations.slice(start, declarations.indexOf('\n}', start));
      const found = [...text.matchAll(/`([A-Z]\w+)`[\s*]+(?:\(default\)\s+)?[–-]/g)].map(
        ([, name = '']) => name,
      );
      expect(found, structure).not.toEqual([]);
      return found;
    });
    return [...new Set(names)].filter((name) => !VALUES.includes(name));
  }

  let server: AwsServer;
  let topics: Topics;
  beforeAll(async () => {
    server = await startAwsServer();
    topics = new Topics(server);
  });
  afterAll(() => server.stop());

  /** The names that are neither returned nor settable. A complaint about the value shows that the name is known. */
  async function unknown(arn: string, names: string[], returned: object): Promise<string[]> {
    const isUnknown = (name: string): Promise<boolean> =>
      topics.set(arn, name, '').then(
        () => false,
        (error: unknown) => String(error).includes('AttributeName'),
      );
    expect(await isUnknown('NoSuchAttribute')).toBe(true);
    const found: string[] = [];
    for (const name of names) if (!(name in returned) && (await isUnknown(name))) found.push(name);
    return found;
  }

  it('are all known for topics', async () => {
    const TopicArn = await topics.create({
      FifoTopic: 'true',
      ArchivePolicy: '{"MessageRetentionPeriod":1}',
    });
    const { Attributes = {} } = await server.sns.send(new sns.GetTopicAttributesCommand({ TopicArn }));
    const names = documented('CreateTopicInput', 'SetTopicAttributesInput', 'GetTopicAttributesResponse');
    expect(await unknown(TopicArn, names, Attributes)).toEqual([]);
  });

  it('are all known for subscriptions', async () => {
    const topic = await topics.create({ FifoTopic: 'true', ArchivePolicy: '{"MessageRetentionPeriod":1}' });
    const ReplayPolicy = JSON.stringify({ PointType: 'Timestamp', StartingPoint: new Date(0).toISOString() });
    const arn = await topics.subscribe(topic, queueArn('q.fifo'), { ReplayPolicy });
    // Some attributes are returned only for a replay, and others only for an HTTP endpoint.
    const webhook = await topics.subscribe(await topics.create(), `${server.url}/hook`);
    const returned = { ...(await topics.attributesOf(arn)), ...(await topics.attributesOf(webhook)) };
    const names = documented(
      'SubscribeInput',
      'SetSubscriptionAttributesInput',
      'GetSubscriptionAttributesResponse',
    );
    expect(await unknown(arn, names, returned)).toEqual([]);
  });
});
