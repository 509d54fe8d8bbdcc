/** The JMS selector in the source of a link. */
import type { AttachRequest } from './dialect.ts';
import { readFields, readHeader, readProperties, type Header, type Properties } from './message/read.ts';
import type { Sections } from './message/sections.ts';
import { compileSelector } from './selector.ts';
import { AmqpError, CONDITIONS } from './types/errors.ts';
import { as, NO_FIELDS, of, type Fields, type Value } from './types/value.ts';

const SELECTOR = 'apache.org:selector-filter:string';
const SELECTOR_CODE = 0x0000_468c_0000_0004n;
const DEFAULT_PRIORITY = 4;

/** What a selector can see of a message. */
interface Message {
  readonly header: Header;
  readonly properties: Properties;
  readonly applicationProperties: Fields;
}

export interface Selector {
  /** For the answer, which tells the client that the selector is in effect. */
  readonly filter: Fields;
  readonly expression: string;
  matches(message: Message, now: number): boolean;
}

const text = (value: string | undefined): Value | undefined =>
  value === undefined ? undefined : of.string(value);

const JMS_HEADERS = new Map<string, (message: Message) => Value | undefined>([
  ['JMSPriority', ({ header }) => of.ubyte(header.priority ?? DEFAULT_PRIORITY)],
  ['JMSDeliveryMode', ({ header }) => of.string(header.durable === true ? 'PERSISTENT' : 'NON_PERSISTENT')],
  ['JMSMessageID', ({ properties }) => properties.messageId],
  ['JMSCorrelationID', ({ properties }) => properties.correlationId],
  ['JMSTimestamp', ({ properties }) => of.long(properties.creationTime ?? 0)],
  ['JMSType', ({ properties }) => text(properties.subject)],
  ['JMSXGroupID', ({ properties }) => text(properties.groupId)],
]);

/** Throws `amqp:invalid-field` if it is malformed. */
export function selectorOf({ source }: Pick<AttachRequest, 'source'>): Selector | undefined {
  for (const [key, value] of source?.filter ?? NO_FIELDS) {
    const descriptor = value.type === 'described' ? value.descriptor.value : key;
    const isSelector =
      descriptor === SELECTOR || descriptor === SELECTOR_CODE || key === SELECTOR || key === 'jms-selector';
    const expression = as.text(as.undescribed(value));
    // In JMS, an empty selector is none.
    if (!isSelector || expression?.trim() === '') continue;
    const test = compileSelector(expression ?? '');
    return {
      filter: new Map([[key, value]]),
      expression: expression ?? '',
      matches: (message, now) =>
        test({
          field: (name) => JMS_HEADERS.get(name)?.(message) ?? message.applicationProperties.get(name),
          now,
        }),
    };
  }
  return undefined;
}

/** Throws if the link has a selector. `place` says where none can be applied. */
export function refuseSelector(request: AttachRequest, place: string): void {
  if (selectorOf(request) !== undefined)
    throw new AmqpError(CONDITIONS.notImplemented, `selector filter not supported ${place}`);
}

export function readSelectable({ header, properties, applicationProperties }: Sections): Message {
  return {
    header: readHeader(header),
    properties: readProperties(properties),
    applicationProperties: readFields(applicationProperties),
  };
}
