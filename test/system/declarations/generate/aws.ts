import { after, namesOf, type Dice } from './dice.ts';

export const ACCOUNT = '000000000000';
export const REGION = 'us-east-1';
export const FUNCTION = 'resize';

/** The resource `far` is in another namespace, and refers to nothing. */
const FAR = { region: 'eu-west-1', accountId: '111122223333' };
const PATTERNS = [{ source: ['shop'] }, { detail: { total: [{ numeric: ['>', 100] }] } }];

const policy = (action: string, principal: string) => ({
  Statement: [{ Effect: 'Allow', Principal: { AWS: principal }, Action: action, Resource: '*' }],
});
const policies = (action: string) => [policy(action, '*'), policy(action, FAR.accountId)];
const isFifo = (name: string): boolean => name.endsWith('.fifo');
const alike = (name: string, names: readonly string[]): string[] =>
  names.filter((one) => isFifo(one) === isFifo(name));
const retryOf = (d: Dice) => d.maybe({ maximumRetryAttempts: 3 }, { maximumEventAgeInSeconds: 600 });

function queueOf(d: Dice, name: string, targets: readonly string[]): object {
  const [target, isShort, hasKey, isFast] = [d.maybe(...targets), d.chance(), d.chance(0.3), d.chance()];
  const maxReceiveCount = d.pick(3, 5);
  return {
    tags: d.tags(),
    deadLetter: target && isShort ? { queue: target, maxReceiveCount } : undefined,
    attributes: {
      DelaySeconds: d.maybe(0, 5),
      MaximumMessageSize: d.maybe(2048, 4096),
      MessageRetentionPeriod: d.maybe(3600, 86_400),
      ReceiveMessageWaitTimeSeconds: d.maybe(1, 20),
      VisibilityTimeout: d.maybe(30, 60),
      Policy: d.maybe(...policies('sqs:SendMessage')),
      RedriveAllowPolicy: d.maybe({ redrivePermission: 'allowAll' }),
      RedrivePolicy: target && !isShort ? { deadLetterTargetArn: target, maxReceiveCount } : undefined,
      ...(hasKey
        ? { KmsMasterKeyId: d.pick('one', 'two'), KmsDataKeyReusePeriodSeconds: d.maybe(60, 600) }
        : { SqsManagedSseEnabled: d.flag() }),
      ...(isFifo(name) && {
        FifoQueue: d.maybe(true),
        ContentBasedDeduplication: d.flag(),
        ...(isFast && {
          DeduplicationScope: 'messageGroup',
          FifoThroughputLimit: d.maybe('perMessageGroupId'),
        }),
      }),
    },
  };
}

function topicOf(d: Dice, name: string, queues: readonly string[], hook: string): object {
  const archive = isFifo(name)
    ? d.maybe({ MessageRetentionPeriod: 1 }, { MessageRetentionPeriod: 7 })
    : undefined;
  const own = alike(name, queues);
  const ends = isFifo(name) ? own : [...own, `${hook}/sns`, FUNCTION];
  const retries = (numRetries: number) => ({ minDelayTarget: 20, maxDelayTarget: 20, numRetries });
  return {
    tags: d.tags(),
    attributes: {
      DisplayName: d.text(),
      Policy: d.maybe(...policies('sns:Publish')),
      DeliveryPolicy: d.maybe(...[1, 2].map((n) => ({ http: { defaultHealthyRetryPolicy: retries(n) } }))),
      KmsMasterKeyId: d.text(),
      TracingConfig: d.maybe('PassThrough', 'Active'),
      SignatureVersion: d.maybe(1, 2),
      ...(isFifo(name) && {
        FifoTopic: d.maybe(true),
        ContentBasedDeduplication: d.flag(),
        FifoThroughputScope: d.maybe('Topic', 'MessageGroup'),
        ArchivePolicy: archive,
      }),
    },
    subscriptions: d.each(
      'subscription',
      ends.map((end) => end.replace(hook, '')),
      (s, end) => {
        const [filter, deadLetterTargetArn] = [s.maybe({ kind: ['a'] }, { size: ['b'] }), s.maybe(...own)];
        const isHook = end.startsWith('/');
        return {
          ...(isHook ? { url: hook + end } : end === FUNCTION ? { function: end } : { queue: end }),
          attributes: {
            RawMessageDelivery: end === FUNCTION ? undefined : s.flag(),
            FilterPolicy: filter,
            FilterPolicyScope: filter && s.maybe('MessageAttributes', 'MessageBody'),
            RedrivePolicy: deadLetterTargetArn && { deadLetterTargetArn },
            DeliveryPolicy: isHook ? s.maybe({ healthyRetryPolicy: retries(4) }) : undefined,
            ReplayPolicy:
              archive && s.maybe({ PointType: 'Timestamp', StartingPoint: '2020-01-01T00:00:00Z' }),
          },
        };
      },
    ),
  };
}

interface Ends {
  readonly queues: readonly string[];
  readonly topics: readonly string[];
  readonly buses: readonly string[];
}

/** What rules and schedules can both send to. */
function targetOf(
  d: Dice,
  { queues, topics, buses }: Ends,
  more: readonly object[],
): Record<string, unknown> {
  const standard = alike('', queues);
  return {
    ...d.pick<object>(
      ...queues.map((queue) => ({ queue, messageGroupId: isFifo(queue) ? 'group' : undefined })),
      ...alike('', topics).map((topic) => ({ topic })),
      ...buses.map((bus) => ({ bus })),
      ...standard.slice(0, 1).map((queue) => ({ arn: `arn:aws:sqs:${REGION}:${ACCOUNT}:${queue}` })),
      { function: FUNCTION },
      ...more,
    ),
    retry: retryOf(d),
    deadLetterQueue: d.maybe(...standard),
  };
}

function busOf(d: Dice, name: string, ends: Ends, destinations: readonly string[]): object {
  const http = { pathValues: ['$.id'], headers: { 'x-team': 'a' }, query: { page: '1' } };
  const calls = destinations.flatMap((apiDestination) => [{ apiDestination }, { apiDestination, http }]);
  const inputs = [
    { input: { fixed: true } },
    { inputPath: '$.detail' },
    { inputTransformer: { paths: { id: '$.id' }, template: '{"id": <id>}' } },
  ];
  return {
    ...(name !== 'default' && { description: d.text(), tags: d.tags() }),
    rules: d.some('rule', ['r1', 'r2'], (r) => ({
      ...r.pick<object>(
        ...PATTERNS.map((pattern) => ({ pattern })),
        ...(name === 'default' ? [{ schedule: 'rate(1 day)' }, { schedule: 'rate(2 days)' }] : []),
      ),
      enabled: r.flag(),
      description: r.text(),
      tags: r.tags(),
      targets: r.each('target', ['first', 'second'], (t, id) => {
        const target = targetOf(t, { ...ends, buses: after(name, ends.buses) }, calls);
        const isBus = 'bus' in target;
        return {
          ...target,
          ...(isBus ? { retry: undefined } : t.maybe<object>(...inputs)),
          id: id === 'first' ? undefined : id,
        };
      }),
    })),
    archives: d.some('archive', [`${name}-history`], (a) => ({
      pattern: a.maybe<object>(...PATTERNS),
      retentionDays: a.maybe(1, 30),
      description: a.text(),
    })),
  };
}

export function awsLists(d: Dice, hook: string) {
  const present = (list: string, ...names: string[]): string[] => namesOf(d.some(list, names, () => ({})));
  const queues = present('queues', 'a', 'b', 'c', 'd.fifo', 'e.fifo');
  const topics = present('topics', 'a', 'b', 'c.fifo');
  const buses = present('buses', 'a', 'b', 'default');
  const destinations = present('destinations', 'a', 'b');
  const ends = { queues, topics, buses };
  const all = (list: string, names: readonly string[], make: (one: Dice, name: string) => object) =>
    names.map((name) => ({ name, ...make(d.at(`${list} ${name}`), name) }));
  const far = (list: string, make: (one: Dice) => object = (one) => ({ tags: one.tags() })) =>
    d.some(list, ['far'], (one) => ({ ...FAR, ...make(one) }));
  const destinationOf = (one: Dice): object => ({
    url: `${hook}/${one.pick('one', 'two')}/*`,
    method: one.maybe('POST', 'PUT'),
    ratePerSecond: one.maybe(5, 10),
    description: one.text(),
    auth: one.pick<object>(
      { basic: { username: 'ann', password: one.pick('one', 'two') } },
      { apiKey: { name: 'x-key', value: one.pick('one', 'two') } },
      {
        oauth: {
          url: `${hook}/token`,
          clientId: 'id',
          clientSecret: one.pick('one', 'two'),
          body: one.tags(),
        },
      },
    ),
  });
  // A schedule must not fire while a test runs.
  const expressions = ['cron(0 9 1 1 ? 2090)', 'cron(0 9 2 1 ? 2091)'];
  return {
    queues: [
      ...all('queue', queues, (one, name) => queueOf(one, name, after(name, alike(name, queues)))),
      ...far('queue'),
    ],
    topics: [...all('topic', topics, (one, name) => topicOf(one, name, queues, hook)), ...far('topic')],
    buses: [...all('bus', buses, (one, name) => busOf(one, name, ends, destinations)), ...far('bus')],
    apiDestinations: [
      ...all('destination', destinations, destinationOf),
      ...far('destination', destinationOf),
    ],
    scheduleGroups: [...d.some('group', ['g1', 'g2'], (one) => ({ tags: one.tags() })), ...far('group')],
    schedules: [
      ...d.some('schedule', ['a', 'b'], (one) => {
        const target = targetOf(one.at('target'), ends, []);
        return {
          group: one.maybe('g1', 'g2'),
          expression: one.pick(...expressions),
          timezone: one.maybe('Europe/Paris', 'UTC'),
          start: one.maybe('2080-01-01T00:00:00Z'),
          end: one.maybe('2095-01-01T00:00:00Z'),
          flexibleWindowMinutes: one.maybe(5, 15),
          enabled: one.flag(),
          description: one.text(),
          target: {
            ...target,
            input: one.maybe({ n: 1 }, { n: 2 }),
            ...('bus' in target && { source: 'shop', detailType: one.pick('one', 'two') }),
          },
        };
      }),
      ...far('schedule', (one) => ({ expression: one.pick(...expressions), target: { function: FUNCTION } })),
    ],
  };
}
