import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { polymq, written } from './rig.ts';

interface Imported {
  readonly functions?: readonly object[];
  readonly triggers?: readonly object[];
  readonly connectors: { readonly aws: { readonly topics?: readonly { subscriptions?: object[] }[] } };
}

/** Only converts the file, so nothing connects to the endpoint. */
const endpoint = 'http://localhost:3001';

async function imported(text: string) {
  const { code, out, error } = await polymq([
    'import',
    written({ file: text }),
    '--lambda-endpoint',
    endpoint,
  ]);
  expect(code, error).toBe(0);
  const { functions, triggers = [], connectors } = parse(out) as Imported;
  const subscriptions = connectors.aws.topics?.flatMap((topic) => topic.subscriptions ?? []) ?? [];
  return { functions, triggers, subscriptions, notes: error };
}

const template = (resources: string, top = ''): string =>
  `${top}\nResources:\n  Q: { Type: AWS::SQS::Queue }\n  T: { Type: AWS::SNS::Topic }\n  ${resources}`;
const SQS = '{ Type: SQS, Properties: { Queue: !GetAtt Q.Arn } }';
const SNS = '{ Type: SNS, Properties: { Topic: !Ref T } }';
const sam = (properties: string, event = SQS, more = ''): string =>
  `F: { Type: AWS::Serverless::Function, ${more} Properties: { ${properties} Events: { E: ${event} } } }`;
const lambda = (properties: string): string =>
  `F: { Type: AWS::Lambda::Function, Properties: { ${properties} } }\n  `;
const mapping = (properties: string): string =>
  `M: { Type: AWS::Lambda::EventSourceMapping, Properties: { EventSourceArn: !GetAtt Q.Arn, ${properties} } }`;
const subscription = (properties: string, more = ''): string =>
  `S: { Type: AWS::SNS::Subscription, ${more} Properties: { TopicArn: !Ref T, ${properties} } }`;
const serverless = (own: string, event: string, provider = '', more = ''): string =>
  `service: s\nprovider: { name: aws, ${provider} }\nfunctions:\n  f: { ${own} events: [${event}] }\n${more}`;
const QUEUE_ARN = '"arn:aws:sqs:us-east-1:000000000000:q"';
const GLOBALS = 'Globals: { Function: { Timeout: 20, ReservedConcurrentExecutions: 4 } }';

describe("an imported function's timeout and concurrency", () => {
  it.for([
    ["SAM's default", template(sam('')), 3, undefined],
    ["SAM's Globals", template(sam('', SNS), GLOBALS), 20, 4],
    ['its own properties', template(sam('Timeout: "9",'), GLOBALS), 9, 4],
    [
      'the Globals that it does not ignore',
      template(sam('', SQS, 'IgnoreGlobals: [Timeout],'), GLOBALS),
      3,
      4,
    ],
    [
      'a parameter',
      template(sam('Timeout: !Ref P,'), 'Parameters: { P: { Type: Number, Default: 7 } }'),
      7,
      undefined,
    ],
    [
      "CloudFormation's default",
      template(lambda('') + mapping('FunctionName: !Ref F'), GLOBALS),
      3,
      undefined,
    ],
    [
      'the function with that name',
      template(lambda('FunctionName: n, Timeout: 8') + mapping('FunctionName: n')),
      8,
      undefined,
    ],
    [
      'a subscribed function',
      template(
        lambda('Timeout: 5, ReservedConcurrentExecutions: 2') +
          subscription('Protocol: lambda, Endpoint: !GetAtt F.Arn'),
      ),
      5,
      2,
    ],
    ["Serverless's default", serverless('', `{ sqs: ${QUEUE_ARN} }`), 6, undefined],
    ["Serverless's provider", serverless('', '{ sns: t }', 'timeout: 12'), 12, undefined],
    [
      "Serverless's function",
      serverless('timeout: 3, reservedConcurrency: 1,', `{ sqs: ${QUEUE_ARN} }`, 'timeout: 12'),
      3,
      1,
    ],
    [
      "Serverless's overriding resource",
      serverless(
        '',
        '{ sns: t }',
        '',
        'resources: { Resources: { FLambdaFunction: { Properties: { Timeout: 40 } } } }',
      ),
      40,
      undefined,
    ],
  ] as const)('come from %s', async ([, text, timeout, reservedConcurrentExecutions]) => {
    const name = expect.any(String) as string;
    expect((await imported(text)).functions).toEqual([
      { name, endpoint, timeout, reservedConcurrentExecutions },
    ]);
  });

  it('stop all deliveries when the concurrency is 0', async () => {
    const off = 'ReservedConcurrentExecutions: 0,';
    const { triggers, notes } = await imported(template(sam(off)));
    expect(triggers).toMatchObject([{ enabled: false }]);
    expect(notes).toContain('reserved concurrency of 0');
    expect((await imported(template(sam(off, SNS)))).subscriptions).toEqual([]);
  });
});

describe('an import', () => {
  it.for([
    [template(sam('Timeout: 901,')), 'F.Timeout: skipped: it must be a whole number from 1 to 900'],
    [template(sam('Timeout: !ImportValue x,')), 'F.Timeout: skipped: x is an export'],
    [template(mapping('FunctionName: elsewhere')), 'its timeout is unknown'],
    [template(sam('EventInvokeConfig: { MaximumRetryAttempts: 0 },', SNS)), 'F.EventInvokeConfig: skipped'],
    [template(sam('', '{ Type: Sqs }')), 'F.Events.E: skipped'],
    [template(sam('', '{ Type: SQS, BatchSize: 1, Properties: { Queue: q } }')), 'E.BatchSize: skipped'],
    [template(mapping('FunctionName: f, ScalingConfig: { Maximum: 2 }')), 'ScalingConfig.Maximum: skipped'],
    [serverless('maximumRetryAttempts: 0,', '{ sns: t }'), 'EventInvokeConfig: skipped'],
    [serverless('', `{ sqs: ${QUEUE_ARN}, batchSize: 1 }`), 'batchSize: skipped'],
  ] as const)('says what it leaves out (%#)', async ([text, note]) => {
    expect((await imported(text)).notes).toContain(note);
  });

  const TO_QUEUE = 'Protocol: sqs, Endpoint: !GetAtt Q.Arn';
  const goAws = (fields: string): string =>
    `Local: { Port: 4100, Topics: [{ Name: t, Subscriptions: [{ QueueName: q, ${fields} }] }] }`;

  it.for([
    ['an invalid policy', template(subscription(`${TO_QUEUE}, FilterPolicy: { a: [{ regex: x }] }`))],
    ['a policy that is not a map', template(subscription(`${TO_QUEUE}, FilterPolicy: false`))],
    ['an unknown value', template(subscription(`${TO_QUEUE}, FilterPolicy: { a: [!ImportValue x] }`))],
    [
      'an invalid scope',
      template(subscription(`${TO_QUEUE}, FilterPolicy: { a: [b] }, FilterPolicyScope: Body`)),
    ],
    [
      'an unknown scope',
      template(subscription(`${TO_QUEUE}, FilterPolicy: { a: [b] }, FilterPolicyScope: !Ref X`)),
    ],
    ['a misspelt key', template(subscription(`${TO_QUEUE}, Filterpolicy: { a: [b] }`))],
    ['a policy outside Properties', template(subscription(TO_QUEUE, 'FilterPolicy: { a: [b] },'))],
    [
      'unknown criteria',
      template(mapping('FunctionName: f, FilterCriteria: { Filters: [{ Pattern: !Ref X }] }')),
    ],
    ['criteria without Filters', template(mapping('FunctionName: f, FilterCriteria: [{ Pattern: "{}" }]'))],
    [
      "a policy on SAM's SQS event",
      template(sam('', '{ Type: SQS, Properties: { Queue: q, FilterPolicy: { a: [b] } } }')),
    ],
    [
      "a policy beside an event's Properties",
      template(sam('', '{ Type: SNS, FilterPolicy: { a: [b] }, Properties: { Topic: t } }')),
    ],
    [
      'patterns from a variable',
      serverless('', `{ sqs: { arn: ${QUEUE_ARN}, filterPatterns: "\${ssm:x}" } }`),
    ],
    ['a policy from a variable', serverless('', '{ sns: { topicName: t, filterPolicy: "${ssm:x}" } }')],
    ['a policy beside its event', serverless('', '{ sns: t, filterPolicy: { a: [b] } }')],
    ['an invalid policy in GoAws', goAws('FilterPolicy: "{"')],
    ['a misspelt key in GoAws', goAws('Filter: "{}"')],
  ] as const)('skips the whole subscription or trigger for %s', async ([, text]) => {
    const { triggers, subscriptions, notes } = await imported(text);
    expect([...triggers, ...subscriptions]).toEqual([]);
    expect(notes).toContain('without its filter');
  });

  it('keeps a subscription whose filter a condition removes, and follows conditions around events', async () => {
    const event =
      '!If [No, !Ref AWS::NoValue, { Type: SNS, Properties: { Topic: !Ref T, FilterPolicy: !Ref AWS::NoValue } }]';
    const { subscriptions } = await imported(template(sam('', event), 'Conditions: { No: !Equals [a, b] }'));
    expect(subscriptions).toEqual([{ function: 'F' }]);
  });
});
