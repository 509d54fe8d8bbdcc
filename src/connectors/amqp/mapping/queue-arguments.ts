import type { LogSettings } from '../../../core/log-types.ts';
import { NOTHING } from '../../../core/queue/state/bounds.ts';
import type { DeadLetterReason, QueueSettings } from '../../../core/queue-types.ts';
import type { FieldTable, FieldValue } from '../wire/field-table.ts';
import { ReplyError } from '../wire/reply.ts';
import { GROUP_MODES, groupSettings, isHeaderName } from './message-groups.ts';
import { erlangType } from './publish-properties.ts';
import { QUEUE_TYPES, queueTypeOf, type QueueContext } from './queue-type.ts';

/** Ten years, RabbitMQ's bound of durations. */
export const DURATION_MS_MAX = 315_360_000_000;

/** RabbitMQ's bound of `x-stream-initial-offset`. */
const INITIAL_OFFSET_MAX = 2n ** 62n - 1n;

const OVERFLOW: Readonly<Record<string, QueueSettings['overflow']>> = {
  'drop-head': 'drop-head',
  'reject-publish': 'reject',
  'reject-publish-dlx': 'reject-dead-letter',
};

export const OVERFLOW_VALUES: readonly string[] = Object.keys(OVERFLOW);

const DEAD_LETTER_REASONS: readonly DeadLetterReason[] = ['max-receives', 'expired', 'rejected', 'overflow'];

/**
 * The arguments that a redeclaration must repeat, in the order in which they are compared. Others
 * are not compared.
 */
export const COMPARED_QUEUE_ARGUMENTS: readonly string[] = [
  'x-expires',
  'x-message-ttl',
  'x-dead-letter-exchange',
  'x-dead-letter-routing-key',
  'x-max-length',
  'x-max-length-bytes',
  'x-overflow',
  'x-max-priority',
  'x-queue-mode',
  'x-queue-version',
  'x-max-age',
  'x-stream-max-segment-size-bytes',
  'x-stream-initial-offset',
  'x-queue-type',
  'x-single-active-consumer',
  'x-delivery-limit',
  'x-dead-letter-strategy',
  'x-group-mode',
  'x-group-header',
];

/** Where a queue's dead letters go, as the route of `DeadLetterSettings`. */
export interface DeadLetterRoute extends QueueContext {
  readonly exchange: string;
  /** If absent, the message's own routing keys are used. */
  readonly routingKey?: string | undefined;
}

/** Throws 406, with RabbitMQ's texts, for invalid argument values. */
export function checkQueueArguments(table: FieldTable, context: QueueContext): void {
  queueSettings(table, context);
  new ArgumentCheck(table, context).groups();
  if (queueTypeOf(table) === 'quorum') new ArgumentCheck(table, context).strategy();
  if (queueTypeOf(table) !== 'stream') return;
  streamSettings(table, context);
  new ArgumentCheck(table, context).initialOffset();
}

/** Throws 406, with RabbitMQ's texts, unless the argument is missing or a whole number from 0. */
export function checkTimeoutArgument(table: FieldTable, context: QueueContext, name: string): void {
  new ArgumentCheck(table, context).integer(name, 0);
}

/** Translates the arguments of a queue that the core knows; 406 with RabbitMQ's texts. */
export function queueSettings(table: FieldTable, context: QueueContext): Partial<QueueSettings> {
  const check = new ArgumentCheck(table, context);
  const ttl = check.integer('x-message-ttl', 0, DURATION_MS_MAX);
  check.integer('x-expires', 1, DURATION_MS_MAX);
  const maxLength = check.integer('x-max-length', 0);
  const maxLengthBytes = check.integer('x-max-length-bytes', 0);
  const maxPriority = check.integer('x-max-priority', 0, 255);
  const deliveryLimit = check.integer('x-delivery-limit', Number.MIN_SAFE_INTEGER);
  const overflow = check.overflow();
  check.integer('x-consumer-timeout', 0);
  check.oneOf('x-queue-type', QUEUE_TYPES, 'queue type');
  check.oneOf('x-queue-mode', ['default', 'lazy'], 'queue mode');
  check.version();
  check.flag('x-single-active-consumer');
  const exchange = check.exchange('x-dead-letter-exchange');
  const routingKey = check.text('x-dead-letter-routing-key');
  if (routingKey !== undefined && exchange === undefined) {
    throw check.invalid('x-dead-letter-routing-key', 'routing_key_but_no_dlx_defined');
  }
  const settings: { -readonly [K in keyof QueueSettings]?: QueueSettings[K] } = { expiredLeaseTo: 'origin' };
  if (ttl !== undefined) settings.messageTtlMs = boundOf(ttl);
  if (maxLength !== undefined) settings.maxLength = boundOf(maxLength);
  if (maxLengthBytes !== undefined) settings.maxLengthBytes = boundOf(maxLengthBytes);
  if (maxPriority !== undefined) settings.maxPriority = maxPriority;
  if (overflow !== undefined) settings.overflow = overflow;
  const maxReceiveCount = deliveryLimit === undefined || deliveryLimit < 0 ? undefined : deliveryLimit + 1;
  if (exchange !== undefined) {
    const route: DeadLetterRoute = { ...context, exchange, routingKey };
    settings.deadLetter = {
      target: { route: `amqp:${JSON.stringify(route)}` },
      reasons: DEAD_LETTER_REASONS,
      maxReceiveCount,
      ...(isAtLeastOnce(table) && { atLeastOnce: true }),
    };
  } else if (maxReceiveCount !== undefined) {
    const route: DeadLetterRoute = { ...context, exchange: '', routingKey: '' };
    settings.deadLetter = {
      target: { route: `amqp:${JSON.stringify(route)}` },
      reasons: [],
      maxReceiveCount,
    };
  }
  return { ...settings, ...groupSettings(table, context.queue) };
}

/** As in RabbitMQ, the strategy takes effect only on a quorum queue with a dead-letter exchange and `reject-publish`. */
export function isAtLeastOnce(table: FieldTable): boolean {
  const says = (name: string, text: string): boolean => {
    const field = table.get(name);
    return field?.tag === 'S' && Buffer.from(field.value).toString('utf8') === text;
  };
  return (
    says('x-dead-letter-strategy', 'at-least-once') &&
    says('x-overflow', 'reject-publish') &&
    table.has('x-dead-letter-exchange') &&
    queueTypeOf(table) === 'quorum'
  );
}

/** A limit of 0 in AMQP becomes `NOTHING`, because 0 means no limit in the core. */
function boundOf(value: number): number {
  return value === 0 ? NOTHING : value;
}

class ArgumentCheck {
  readonly #table: FieldTable;
  readonly #context: QueueContext;

  constructor(table: FieldTable, context: QueueContext) {
    this.#table = table;
    this.#context = context;
  }

  invalid(name: string, why: string): ReplyError {
    const { vhost, queue } = this.#context;
    return new ReplyError(406, `invalid arg '${name}' for queue '${queue}' in vhost '${vhost}': ${why}`, {
      reason: 'invalid-argument',
    });
  }

  integer(name: string, min: number, max = Number.MAX_SAFE_INTEGER): number | undefined {
    const field = this.#table.get(name);
    if (field === undefined) return undefined;
    const value = integerOf(field);
    if (value === undefined) throw this.invalid(name, `"expected integer, got ${erlangType(field)}"`);
    if (value < min) throw this.invalid(name, value === 0 ? `{value_zero,0}` : `{value_negative,${value}}`);
    if (value > max) {
      throw this.invalid(
        name,
        name === 'x-max-priority' ? `{max_value_exceeded,${value}}` : `{value_too_large,${value}}`,
      );
    }
    return value;
  }

  text(name: string): string | undefined {
    const field = this.#table.get(name);
    if (field === undefined) return undefined;
    if (field.tag !== 'S') throw this.invalid(name, `{unacceptable_type,${erlangType(field)}}`);
    return Buffer.from(field.value).toString('utf8');
  }

  /** The name of an exchange. */
  exchange(name: string): string | undefined {
    const field = this.#table.get(name);
    if (field === undefined || field.tag === 'S') return this.text(name);
    const { vhost, queue } = this.#context;
    throw new ReplyError(
      406,
      `invalid type '${erlangType(field)}' for arg '${name}' in queue '${queue}' in vhost '${vhost}'`,
    );
  }

  overflow(): QueueSettings['overflow'] | undefined {
    const text = this.text('x-overflow');
    if (text === undefined) return undefined;
    const overflow = Object.hasOwn(OVERFLOW, text) ? OVERFLOW[text] : undefined;
    if (overflow === undefined) throw this.invalid('x-overflow', 'invalid_overflow');
    return overflow;
  }

  strategy(): void {
    const text = this.text('x-dead-letter-strategy');
    if (text === undefined || text === 'at-most-once' || text === 'at-least-once') return;
    throw this.invalid('x-dead-letter-strategy', 'invalid_dlx_strategy');
  }

  initialOffset(): void {
    const name = 'x-stream-initial-offset';
    this.integer(name, 0, Infinity);
    const offset = longOf(this.#table.get(name)) ?? 0n;
    if (offset > INITIAL_OFFSET_MAX) throw this.invalid(name, `{value_too_large,${offset}}`);
  }

  groups(): void {
    const mode = this.text('x-group-mode');
    const header = this.text('x-group-header');
    if (mode === undefined && header !== undefined)
      throw this.invalid('x-group-header', 'it has no effect without x-group-mode');
    if (mode === undefined) return;
    if (!GROUP_MODES.some((one) => one === mode))
      throw this.invalid('x-group-mode', `it must be 'ordered' or 'fair', not '${mode}'`);
    if (header !== undefined && !isHeaderName(header))
      throw this.invalid('x-group-header', 'the name of a header has 1 to 255 bytes');
    if ((this.integer('x-max-priority', 0) ?? 0) > 0)
      throw this.invalid('x-group-mode', 'a queue cannot have both message groups and x-max-priority');
  }

  flag(name: string): void {
    const field = this.#table.get(name);
    if (field !== undefined && field.tag !== 't')
      throw this.invalid(name, `{unacceptable_type,${erlangType(field)}}`);
  }

  oneOf(name: string, values: readonly string[], what: string): void {
    const text = this.text(name);
    if (text === undefined || values.includes(text)) return;
    throw this.invalid(name, `"unsupported ${what} '${text}'"`);
  }

  version(): void {
    const version = this.integer('x-queue-version', 0);
    if (version === undefined || version === 1 || version === 2) return;
    throw this.invalid('x-queue-version', `"unsupported queue version '${version}'"`);
  }

  /** Milliseconds of a text such as `7D` or `1h`. */
  age(name: string): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const age = ageMs(text);
    if (age === undefined) throw this.invalid(name, 'invalid_max_age');
    return age;
  }
}

const AGE_UNITS_MS: Readonly<Record<string, number>> = {
  Y: 365 * 86_400_000,
  M: 30 * 86_400_000,
  D: 86_400_000,
  h: 3_600_000,
  m: 60_000,
  s: 1000,
};

/** Milliseconds of RabbitMQ's short durations: a number and one of Y, M, D, h, m, s. */
export function ageMs(text: string): number | undefined {
  const match = /^(\d{1,9})([YMDhms])$/.exec(text);
  if (match === null) return undefined;
  return Number(match[1]) * (AGE_UNITS_MS[match[2] ?? ''] ?? 0);
}

/**
 * The settings of a stream's log. `queueSettings` has checked the common arguments. Throws 406 for
 * an invalid `x-max-age`.
 */
export function streamSettings(table: FieldTable, context: QueueContext): Partial<LogSettings> {
  const check = new ArgumentCheck(table, context);
  check.integer('x-stream-max-segment-size-bytes', 0);
  const retentionMs = check.age('x-max-age');
  const retentionBytes = check.integer('x-max-length-bytes', 0);
  return {
    ...(retentionMs === undefined ? {} : { retentionMs }),
    ...(retentionBytes === undefined ? {} : { retentionBytes }),
  };
}

/** The offset of a stream's first message. An earlier release may have stored an invalid one, which counts as 0. */
export function initialOffsetOf(table: FieldTable): bigint {
  const offset = longOf(table.get('x-stream-initial-offset')) ?? 0n;
  return offset >= 0n && offset <= INITIAL_OFFSET_MAX ? offset : 0n;
}

/** Like `integerOf`, with every digit of a 64-bit number. */
export function longOf(field: FieldValue | undefined): bigint | undefined {
  if (field?.tag === 'l' || field?.tag === 'L') return field.value;
  const value = field && integerOf(field);
  return value === undefined ? undefined : BigInt(value);
}

/** The whole number in a field of an integer type. */
export function integerOf(field: FieldValue): number | undefined {
  switch (field.tag) {
    case 'b':
    case 'B':
    case 's':
    case 'u':
    case 'I':
    case 'i':
      return field.value;
    case 'l':
    case 'L':
      return Number(field.value);
    default:
      return undefined;
  }
}
