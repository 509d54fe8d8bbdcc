import type { XmlElement } from '@rgrove/parse-xml';
import { OTHER_SERVICES_LIMITS } from '../limits.ts';
import {
  childrenOf,
  elements,
  invalidArgument,
  malformedXml,
  rootOf,
  S3Error,
  readChildText,
} from './xml.ts';

/** The registry kind of a bucket's `BucketRecord`, keyed by its name. As on AWS, all accounts and regions share the names. */
export const BUCKET_KIND = 'aws.bucket-notifications';

/** The element that holds the ARN, by the service of the destination. */
const ARN_ELEMENTS = { sns: 'Topic', sqs: 'Queue', lambda: 'CloudFunction' } as const;
type Service = keyof typeof ARN_ELEMENTS;

/** The events of other families, such as `s3:ObjectRestore:Post`, are accepted but never sent. */
const SENT_EVENT =
  /^s3:(ObjectCreated:(\*|Put|Post|Copy|CompleteMultipartUpload)|ObjectRemoved:(\*|Delete|DeleteMarkerCreated)|ObjectTagging:(\*|Put|Delete)|ObjectAcl:Put)$/;
const OTHER_EVENT = /^s3:(?!ObjectCreated|ObjectRemoved)[A-Z]\w+(:(\*|\w+))?$/;

export interface Destination {
  readonly id: string;
  readonly service: Service;
  readonly arn: string;
  readonly events: readonly string[];
  /** The values of the rules `Prefix` and `Suffix`, as they were given. */
  readonly filter: Readonly<Record<string, string>>;
}

export interface NotificationConfiguration {
  readonly destinations: readonly Destination[];
  readonly hasEventBridge: boolean;
}

export interface BucketRecord extends NotificationConfiguration {
  readonly region: string;
  readonly accountId: string;
}

/** Reads the body of PutBucketNotificationConfiguration. Throws S3Error. */
export function readConfiguration(document: Buffer, newId: () => string): NotificationConfiguration {
  const root = rootOf(document);
  if (root.name !== 'NotificationConfiguration') throw malformedXml(`the root element is ${root.name}`);
  const entries = childrenOf(root).filter(({ name }) => name !== 'EventBridgeConfiguration');
  const { destinationsMax } = OTHER_SERVICES_LIMITS;
  if (entries.length > destinationsMax)
    throw new S3Error(
      400,
      'InvalidArgument',
      `A bucket can have at most ${destinationsMax} notification configurations.`,
    );
  const destinations = entries.map((entry) => readDestination(entry, newId));
  const repeated = destinations.find(({ id }, i) => destinations.findIndex((one) => one.id === id) < i);
  if (repeated !== undefined)
    throw invalidArgument('Same ID used for multiple configurations. IDs must be unique.', 'Id', repeated.id);
  return { destinations, hasEventBridge: entries.length < childrenOf(root).length };
}

function readDestination(entry: XmlElement, newId: () => string): Destination {
  const service = (Object.keys(ARN_ELEMENTS) as Service[]).find(
    (one) => entry.name === `${ARN_ELEMENTS[one]}Configuration`,
  );
  if (service === undefined) throw malformedXml(`the element ${entry.name} is not known`);
  const arn = readChildText(entry, ARN_ELEMENTS[service])?.trim() ?? '';
  const parts = arn.split(':');
  if (parts[0] !== 'arn' || parts[2] !== service || (parts[5] ?? '') === '')
    throw invalidArgument('The ARN could not be parsed', ARN_ELEMENTS[service], arn);
  const events = childrenOf(entry, 'Event').map(({ text }) => text.trim());
  if (events.length === 0) throw malformedXml(`a ${entry.name} has no Event`);
  const unknown = events.find((event) => !SENT_EVENT.test(event) && !OTHER_EVENT.test(event));
  if (unknown !== undefined)
    throw invalidArgument('The event is not supported for notifications', 'Event', unknown);
  const id = readChildText(entry, 'Id') ?? '';
  return { id: id === '' ? newId() : id, service, arn, events, filter: readFilter(entry) };
}

function readFilter(entry: XmlElement): Destination['filter'] {
  const filter: Record<string, string> = {};
  const rules = childrenOf(entry, 'Filter')
    .flatMap((one) => childrenOf(one, 'S3Key'))
    .flatMap((one) => childrenOf(one, 'FilterRule'));
  for (const rule of rules) {
    const given = readChildText(rule, 'Name')?.trim() ?? '';
    const name = ['Prefix', 'Suffix'].find((one) => one.toLowerCase() === given.toLowerCase());
    if (name === undefined)
      throw invalidArgument('filter rule name must be either prefix or suffix', 'FilterRule.Name', given);
    if (name in filter)
      throw invalidArgument(
        `Cannot specify more than one ${name.toLowerCase()} rule in a filter.`,
        'FilterRule.Name',
        given,
      );
    filter[name] = readChildText(rule, 'Value') ?? '';
  }
  return filter;
}

/** The body of the response to GetBucketNotificationConfiguration. */
export function writeConfiguration(configuration: NotificationConfiguration | undefined): string {
  const entries = (configuration?.destinations ?? []).map(({ id, service, arn, events, filter }) => {
    const element = ARN_ELEMENTS[service];
    const rules = Object.entries(filter).map(
      ([Name, Value]) => `<FilterRule>${elements({ Name, Value })}</FilterRule>`,
    );
    const content = [
      elements({ Id: id, [element]: arn }),
      ...events.map((Event) => elements({ Event })),
      rules.length === 0 ? '' : `<Filter><S3Key>${rules.join('')}</S3Key></Filter>`,
    ];
    return `<${element}Configuration>${content.join('')}</${element}Configuration>`;
  });
  if (configuration?.hasEventBridge === true) entries.push('<EventBridgeConfiguration/>');
  return `<NotificationConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">${entries.join('')}</NotificationConfiguration>`;
}

/** The events that the destinations ask for and Polymq never sends. */
export function unsentEvents({ destinations }: NotificationConfiguration): readonly string[] {
  return [
    ...new Set(destinations.flatMap(({ events }) => events.filter((event) => !SENT_EVENT.test(event)))),
  ];
}

/** A key as S3's event records have it: encoded as in a form, except for its slashes. */
export function encodedKey(key: string): string {
  return new URLSearchParams({ key }).toString().slice('key='.length).replaceAll('%2F', '/');
}
