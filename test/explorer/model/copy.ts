import { isUtf8 } from 'node:buffer';
import {
  PROPERTIES,
  toBytes,
  type Attribute,
  type Message,
  type Optional,
  type Property,
  type Protocol,
} from '../script.ts';
import type { Filter } from '../options.ts';
import type { Visit } from './arrivals.ts';
import { FILTERS } from './filters.ts';

/** JSON that the broker has put around a body: SNS's notification, an event, or the detail that stands for text or bytes. */
export type Envelope = 'notification' | 'event' | 'text' | 'bytes';

export type Death = 'rejected' | 'expired' | 'deliveries' | 'length' | 'filter';

/** What a receiver must get. A field that is undefined is not compared. */
export interface Expected
  extends
    Message,
    Optional<{
      /** The outermost comes first. */
      envelopes: readonly Envelope[];
      /** Messages of one lane must arrive in order. They have the same key and took the same path. */
      lane: string;
      /** Retention or compaction may have removed it. */
      isOptional: boolean;
      /** It was on an at-least-once path during a crash. */
      mayRepeat: boolean;
      /** Messages of a lower rank must arrive first, whatever their lanes are. */
      rank: number;
      /** The names of attributes that it must not have. */
      absent: readonly string[];
      /** Attributes that the broker must have added. */
      marks: readonly Attribute[];
      /** Retention or compaction must have removed it. */
      isGone: boolean;
      /** The earlier deliveries, for a client that is told of them. */
      deliveryCount: number;
      isRedelivered: boolean;
    }> {}

/** One message at one place in the model. Times are in minutes. */
export interface Copy
  extends
    Expected,
    Optional<{
      /** The number of the step in which it arrived. */
      step: number;
      storedAt: number;
      dueAt: number;
      expiresAt: number;
      /** Undefined if a route or a shovel may have held it. */
      deliveries: number;
      /** The AMQP queues that have dead-lettered it since its last rejection. */
      diedIn: readonly string[];
      /** The topics between which routes have copied it, with nothing else in between. */
      copiedBetween: readonly string[];
      /** Service Bus's forwards since the last route. */
      forwards: number;
      /** The headers that it had in Kafka, which it gets back there. */
      kafkaHeaders: readonly Attribute[];
      /** The attributes that it has brought to a bus, which a route from there gets back. */
      brought: readonly Attribute[];
      /** What the next route restores, after one with `encode`. */
      unencoded: Pick<Message, 'body' | 'attributes'>;
      /** It was sent or is read through an alias. */
      isAliased: boolean;
      /** It was published to an MQTT topic with the retain flag. */
      wasRetained: boolean;
      /** Dead-lettering or a bridge has added attributes, which the model does not list. */
      hasAddedAttributes: boolean;
      /** The topics and forwarding queues that it has passed since a client could last receive it. */
      way: readonly Visit[];
      wasDeadLetter: boolean;
      /** Counts all stored copies. A returned message finds its place by it. */
      serial: number;
      wasDelivered: boolean;
      /** A receiver holds it until `dueAt`. */
      isLeased: boolean;
      /** The broker has stopped or crashed during its lease. */
      isInterrupted: boolean;
      /** The dead letter that it becomes once a queue takes it. */
      heldAs: Copy;
      /** The oldest comes first. */
      deaths: readonly { readonly queue: string; readonly death: Death; readonly hops: number }[];
      /** The properties that travel as attributes, because this protocol has no field for them. */
      carried: Optional<Record<Property, string>>;
      /** Its key is compared in every protocol. */
      isKeyExact: boolean;
      /** The Kafka groups whose offsets are beyond it. */
      committedBy: readonly string[];
    }> {
  /** The protocols whose form it has had: the sender's first, and the current one last. */
  readonly protocols: readonly Protocol[];
  /** The number of routes that it has passed. */
  readonly hops: number;
}

/** A step is not possible, or has a result that depends on a race or that no protocol defines. Scripts have no such steps. */
export class Undetermined extends Error {}

export function assume(condition: boolean, what: string): asserts condition {
  if (!condition) throw new Undetermined(`The model assumes that ${what}`);
}

/** The properties for which a protocol has a field. */
export const FIELDS: Readonly<Record<Protocol, readonly Property[]>> = {
  aws: ['traceContext'],
  pubsub: [],
  native: ['metadata'],
  amqp: ['id', 'contentType', 'contentEncoding', 'correlationId', 'replyTo', 'subject', 'priority'],
  servicebus: ['id', 'contentType', 'contentEncoding', 'correlationId', 'replyTo', 'subject'],
  mqtt: ['contentType', 'correlationId', 'replyTo'],
  kafka: ['time'],
};

/** In another protocol, attributes are text, and the last of a name counts. */
export function convert(copy: Copy, protocol: Protocol): Copy {
  const source = copy.protocols.at(-1)!;
  if (source === protocol) return copy;
  const known = PROPERTIES.filter((one) => one !== 'time').map(
    (one) => [one, FIELDS[source].includes(one) ? copy[one] : copy.carried?.[one]] as const,
  );
  const hasField = (one: Property): boolean => FIELDS[protocol].includes(one);
  return {
    ...copy,
    ...Object.fromEntries(known.map(([one, value]) => [one, hasField(one) ? value : undefined])),
    // SQS and SNS may have no room for them. The default priority is not carried.
    carried:
      protocol === 'aws'
        ? undefined
        : Object.fromEntries(
            known.filter(([one, value]) => value && !(one === 'priority' && value === '0') && !hasField(one)),
          ),
    attributes: (protocol === 'kafka' ? copy.kafkaHeaders : undefined) ?? [
      ...new Map(copy.attributes?.map(([name, value]) => [name, value])),
    ],
    kafkaHeaders: source === 'kafka' ? copy.attributes : copy.kafkaHeaders,
    protocols: [...copy.protocols, protocol],
  };
}

/** What a client of this protocol must get. */
export function viewAs(stored: Copy, protocol: Protocol): Copy {
  const copy = convert(stored, protocol);
  const isSenders = copy.protocols[0] === protocol;
  const hidden = PROPERTIES.filter((property) => !FIELDS[protocol].includes(property));
  const isKeyKept =
    copy.isKeyExact === true || (isSenders && protocol === 'kafka') || /^k\d$/.test(copy.key ?? '');
  return {
    ...copy,
    ...Object.fromEntries(hidden.map((property) => [property, undefined])),
    body: isSenders && copy.envelopes === undefined ? copy.body : (copy.body ?? ''),
    key: isKeyKept ? copy.key : undefined,
  };
}

/** Narrows the lane to the messages that share this part of the path. */
export function through(copy: Copy, part: string | undefined): Copy {
  return { ...copy, lane: copy.lane && `${copy.lane} ${JSON.stringify(part ?? null)}` };
}

export function unordered(copy: Copy): Copy {
  return { ...copy, lane: undefined, rank: undefined };
}

/** Whether a receiver must get `a` before `b`, which are among `copies`. */
export function precedes(a: Copy, b: Copy, copies: readonly Copy[]): boolean {
  return (
    a.rank! < b.rank! || (a.lane !== undefined && a.lane === b.lane && copies.indexOf(a) < copies.indexOf(b))
  );
}

/** The first messages that a receiver gets, or all. */
export function firstOf(copies: readonly Copy[], count = Infinity): Copy[] {
  if (count >= copies.length) return [...copies];
  const first = copies.filter(
    (one) => copies.filter((other) => precedes(one, other, copies)).length >= copies.length - count,
  );
  const rest = copies.filter((one) => !first.includes(one));
  assume(
    first.length === count &&
      first.every((one) => rest.every((other) => precedes(one, other, copies))) &&
      !copies.some((one) => one.mayRepeat === true || one.isOptional),
    'the first messages are known',
  );
  return first;
}

export function asDeadLetter(copy: Copy): Copy {
  return { ...unordered(copy), way: undefined, wasDeadLetter: true };
}

export function wrap(copy: Copy, ...envelopes: Envelope[]): Copy {
  assume((copy.envelopes?.length ?? 0) < 5, 'envelopes add little to the size');
  return {
    ...copy,
    attributes: [],
    kafkaHeaders: undefined,
    envelopes: [...envelopes, ...(copy.envelopes ?? [])],
  };
}

export function findAttribute({ attributes }: Message, name: string): Attribute | undefined {
  return attributes?.findLast(([one]) => one === name);
}

export function matches(filter: Filter | undefined, message: Message): boolean {
  if (filter === undefined) return true;
  const [, total, type] = findAttribute(message, 'total') ?? [];
  return FILTERS[filter].passes({
    colour: findAttribute(message, 'colour')?.[1],
    size: findAttribute(message, 'size')?.[1],
    total: type && Number(total),
  });
}

export function withAttribute(copy: Copy, name: string, value: string): Copy {
  assume(copy.kafkaHeaders === undefined, "no record's headers are changed on their way");
  return { ...copy, attributes: [...(copy.attributes ?? []).filter(([one]) => one !== name), [name, value]] };
}

/** The message has come straight from a route, or may have. */
export function isRouted({ hops, deaths }: Copy): boolean {
  return hops > 0 && deaths?.at(-1)?.hops !== hops;
}

export function isText(copy: Expected): boolean {
  return copy.envelopes !== undefined || isUtf8(Buffer.from(copy.body ?? '', 'latin1'));
}

export function isEmpty(copy: Expected): boolean {
  return copy.envelopes === undefined && !copy.body;
}

/** More than attributes, envelopes and framing add to any generated body. */
export const OVERHEAD_BYTES_MAX = 16_384;
export const MIB = 2 ** 20;

/** `counts` says what the limit applies to: the body, also the attributes, or the whole encoded message. */
export function exceeds(copy: Copy, limit: number, counts: 'body' | 'attributes' | 'all'): boolean {
  const bytes = toBytes(copy.body).length;
  const isBare =
    counts === 'attributes' && !copy.attributes?.length && copy.key === undefined && copy.hops === 0;
  const isExact = copy.envelopes === undefined && (counts === 'body' || isBare);
  assume(
    isExact || bytes > limit || bytes <= limit - OVERHEAD_BYTES_MAX,
    'overhead does not decide about a limit',
  );
  return bytes > limit;
}
