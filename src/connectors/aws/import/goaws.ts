import { ContentError } from '../../../input/files/problem.ts';
import { asBoolean, asNumber, asText } from '../../../input/files/scalars.ts';
import { didYouMean, likelyName } from '../../../input/files/suggest.ts';
import type { ImportOptions } from '../../kit/importer.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { typedAttributes } from './attributes.ts';
import { lostFilterKey, unfiltered } from './filters.ts';
import { nameInArn, redrivePolicy, type Plan } from './plan.ts';

const DEFAULT_ENVIRONMENT = 'Local';
const DEFAULT_PORT = 4100;

const ATTRIBUTES = [
  'VisibilityTimeout',
  'ReceiveMessageWaitTimeSeconds',
  'MaximumMessageSize',
  'MessageRetentionPeriod',
] as const;
const ENVIRONMENT_KEYS = [
  ...['Host', 'Port', 'SqsPort', 'SnsPort', 'Region', 'AccountId', 'Queues', 'Topics'],
  ...['QueueAttributeDefaults', 'LogToFile', 'LogMessages', 'LogFile', 'EnableDuplicates', 'RandomLatency'],
];
const SUBSCRIPTION_KEYS = [
  'Protocol',
  'EndPoint',
  'TopicArn',
  'QueueName',
  'Raw',
  'FilterPolicy',
  'FilterPolicyScope',
];

export function isGoAws(data: unknown): data is Table {
  return isTable(data) && Object.values(data).some(isEnvironment);
}

function isEnvironment(value: unknown): boolean {
  if (!isTable(value)) return false;
  return Object.entries(value).some(
    ([key, item]) =>
      /^(Host|Port|SqsPort)$/.test(key) || (/^(queues|topics)$/i.test(key) && Array.isArray(item)),
  );
}

export function importGoAws(data: Table, { stage }: ImportOptions, plan: Plan): void {
  const names = Object.keys(data);
  const name = stage ?? (names.length === 1 ? String(names[0]) : DEFAULT_ENVIRONMENT);
  const found =
    names.find((one) => one === name) ?? names.find((one) => one.toLowerCase() === name.toLowerCase());
  if (found === undefined)
    throw new ContentError(`there is no environment ${name}. Choose one of ${names.join(', ')} with --stage`);
  for (const other of names.filter((one) => one !== found))
    plan.skip(other, `only the environment ${found} is imported. Choose another with --stage`);

  const environment = fieldsOf(found, data[found], ENVIRONMENT_KEYS, plan);
  importSettings(found, environment, plan);
  const place = `${found}.QueueAttributeDefaults`;
  const defaults = withoutZeros(fieldsOf(place, environment['QueueAttributeDefaults'], ATTRIBUTES, plan));
  for (const [at, entry] of entriesOf(`${found}.Queues`, environment['Queues'], plan)) {
    const { Name, RedrivePolicy, ...own } = fieldsOf(
      at,
      entry,
      ['Name', 'RedrivePolicy', ...ATTRIBUTES],
      plan,
    );
    const attributes = { ...defaults, ...withoutZeros(own), RedrivePolicy: redriveOf(RedrivePolicy) };
    plan.queue({ place: at, name: asText(Name) ?? '', attributes });
  }
  for (const [at, entry] of entriesOf(`${found}.Topics`, environment['Topics'], plan)) {
    const { Name, Subscriptions } = fieldsOf(at, entry, ['Name', 'Subscriptions'], plan);
    const topic = asText(Name) ?? '';
    plan.topic({ place: at, name: topic });
    for (const [place, subscription] of entriesOf(`${at}.Subscriptions`, Subscriptions, plan))
      importSubscription({ place, topic }, subscription, defaults, plan);
  }
}

function importSettings(place: string, environment: Table, plan: Plan): void {
  const { Host, Port, SqsPort, SnsPort, Region, AccountId, RandomLatency } = environment;
  plan.set(`${place}.Port`, 'port', Port ?? SqsPort ?? DEFAULT_PORT);
  plan.set(`${place}.Region`, 'region', Region);
  plan.set(`${place}.AccountId`, 'accountId', AccountId);
  if (Port === undefined && SnsPort !== undefined)
    plan.skip(`${place}.SnsPort`, 'SQS and SNS share one port');
  if ((asText(Host) ?? 'localhost') !== 'localhost')
    plan.skip(`${place}.Host`, 'queue URLs use the address that the client connected to');
  for (const key of ['LogToFile', 'LogMessages'].filter((one) => asBoolean(environment[one]) === true))
    plan.skip(`${place}.${key}`, 'Polymq does not write messages to a log file');
  if (asBoolean(environment['EnableDuplicates']) === false)
    plan.skip(`${place}.EnableDuplicates`, 'FIFO queues always deduplicate, as on AWS');
  if (isTable(RandomLatency) && Object.keys(withoutZeros(RandomLatency)).length > 0)
    plan.skip(`${place}.RandomLatency`, 'the configuration has no setting for it');
}

function importSubscription(
  { place, topic }: { readonly place: string; readonly topic: string },
  written: unknown,
  defaults: Table,
  plan: Plan,
): void {
  const { Protocol, EndPoint, QueueName, Raw, FilterPolicy, FilterPolicyScope } = fieldsOf(
    place,
    written,
    SUBSCRIPTION_KEYS,
    plan,
  );
  const unknown = Object.entries(isTable(written) ? written : {}).filter(
    ([key]) => !/^FilterPolicy(Scope)?$/i.test(key),
  );
  const lost = lostFilterKey(Object.fromEntries(unknown));
  if (lost !== undefined) {
    plan.skip(place, unfiltered(lost));
    return;
  }
  const isHttp = asText(Protocol)?.includes('http') === true;
  const endpoint = asText(isHttp ? EndPoint : QueueName) ?? '';
  if (endpoint === '') {
    plan.skip(place, `it has no ${isHttp ? 'EndPoint' : 'QueueName'}`);
    return;
  }
  if (isHttp) plan.note(place, 'the endpoint must confirm the subscription, as on AWS');
  else if (!plan.has('queue', endpoint)) plan.queue({ place, name: endpoint, attributes: defaults });
  const attributes = { RawMessageDelivery: Raw, FilterPolicy, FilterPolicyScope };
  plan.subscription({ place, topic, protocol: isHttp ? 'http' : 'sqs', endpoint, attributes });
}

/** GoAws accepts a queue's name in place of its ARN. */
function redriveOf(written: unknown): unknown {
  const { RedrivePolicy: policy } = typedAttributes({ RedrivePolicy: written });
  if (!isTable(policy)) return policy;
  return { ...policy, ...redrivePolicy(nameInArn(policy['deadLetterTargetArn']), policy['maxReceiveCount']) };
}

/** To GoAws, 0 means that the default applies. */
function withoutZeros(table: Table): Table {
  return Object.fromEntries(Object.entries(table).filter(([, value]) => asNumber(value) !== 0));
}

/** The fields of a map under their usual spelling. GoAws ignores the letter case of keys. */
function fieldsOf(place: string, value: unknown, keys: readonly string[], plan: Plan): Table {
  const fields: Record<string, unknown> = {};
  if (!isTable(value) && value !== undefined && value !== null) plan.skip(place, 'it must be a map');
  for (const [written, item] of Object.entries(isTable(value) ? value : {})) {
    const key = keys.find((one) => one.toLowerCase() === written.toLowerCase());
    if (key === undefined)
      plan.skip(`${place}.${written}`, `unknown key${didYouMean(likelyName(written, keys))}`);
    else if (item !== null) fields[key] = item;
  }
  return fields;
}

function entriesOf(place: string, list: unknown, plan: Plan): (readonly [place: string, entry: unknown])[] {
  if (Array.isArray(list)) return list.map((entry, index) => [`${place}[${index}]`, entry]);
  if (list !== undefined) plan.skip(place, 'it must be a list');
  return [];
}
