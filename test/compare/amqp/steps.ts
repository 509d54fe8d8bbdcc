/*
 * The steps of an AMQP script. A name begins with `@`, which a run replaces with its own prefix, and an exchange's with `@x`.
 * Channels are numbered from 0, and each connection has two. A step opens its channel, with confirms, if it is closed.
 */
import { shorter, withoutOneField } from '../../support/harness/scripts.ts';

export const CHANNELS = 6;
export const CHANNELS_PER_CONNECTION = 2;
/** The only time to live that ends during a script, besides 0. */
export const SHORT_TTL_MS = 20;

export type Table = Readonly<Record<string, string | number | boolean | readonly string[]>>;

export interface Message {
  readonly body: string;
  /** So many dots follow the body. */
  readonly padding?: number | undefined;
  readonly key: string;
  readonly headers?: Table | undefined;
  readonly priority?: number | undefined;
  readonly expiration?: number | undefined;
  readonly mandatory?: true | undefined;
  readonly transient?: true | undefined;
}

export interface Settlement {
  readonly how: 'ack' | 'nack' | 'reject';
  /** Among the channel's unacknowledged deliveries, modulo their number. -1 is a tag that was never delivered. */
  readonly index: number;
  readonly multiple?: true | undefined;
  readonly requeue?: true | undefined;
}

interface Binding {
  readonly from: string;
  readonly to: string;
  readonly key: string;
  readonly args?: Table | undefined;
}

type Flags<Name extends string> = Readonly<Partial<Record<Name, true | undefined>>>;

interface OnChannel {
  queue: { name: string; args?: Table | undefined } & Flags<'transient' | 'exclusive' | 'autoDelete'>;
  exchange: { name: string; type: string; args?: Table | undefined } & Flags<'autoDelete' | 'internal'>;
  bind: Binding;
  unbind: Binding;
  delete: { name: string } & Flags<'ifUnused' | 'ifEmpty'>;
  purge: { name: string };
  /** All its messages go out in one write. */
  publish: { exchange: string; messages: readonly Message[] };
  qos: { count: number } & Flags<'global'>;
  consume: { queue: string; tag: string; priority?: number | undefined } & Flags<'noAck' | 'exclusive'>;
  cancel: { tag: string };
  get: { queue: string } & Flags<'noAck'>;
  /** On the first channel from `channel` on that has unacknowledged deliveries, in one write. */
  settle: { settlements: readonly Settlement[] };
  recover: Flags<'async'>;
  flow: Flags<'active'>;
  /** Opens the channel without confirms, unless it is open, and starts transactions if asked. */
  open: Flags<'transactional'>;
  commit: object;
  rollback: object;
  close: object;
  disconnect: Flags<'abruptly'>;
  /** On a further channel of that connection, a consumer for each of `queues` acknowledges all that it gets. Then the channel closes. */
  work: { queues: readonly string[]; prefetch: number } & Flags<'global'>;
}

export type ChannelStep = {
  [Name in keyof OnChannel]: Readonly<{ do: Name; channel: number } & OnChannel[Name]>;
}[keyof OnChannel];

/** Sets the policy of one queue or exchange, or without a definition deletes it. */
type PolicyStep = Readonly<
  { do: 'policy'; name: string; definition?: Table | undefined } & Flags<'operator'>
>;

export type Step = ChannelStep | PolicyStep;
export type StepOf<Name extends Step['do']> = Extract<Step, { do: Name }>;

export function stepsOf<Name extends Step['do']>(steps: readonly Step[], name: Name): StepOf<Name>[] {
  return steps.filter((step): step is StepOf<Name> => step.do === name);
}

export function connectionOf(channel: number): number {
  return Math.floor(channel / CHANNELS_PER_CONNECTION);
}

const REQUIRED =
  'do channel name type from to key exchange messages count queue queues tag prefetch settlements';

function* simplerItems<T extends object>(items: readonly T[], required: readonly string[]): Generator<T[]> {
  yield* shorter(items);
  for (const [i, item] of items.entries())
    for (const simple of withoutOneField(item, required)) yield items.with(i, simple);
}

export function* simpler(step: Step): Generator<Step> {
  yield* withoutOneField(step, REQUIRED.split(' '));
  if (step.do === 'queue') for (const args of withoutOneField(step.args ?? {}, [])) yield { ...step, args };
  if (step.do === 'policy')
    for (const definition of withoutOneField(step.definition ?? {}, [])) yield { ...step, definition };
  if (step.do === 'publish')
    for (const messages of simplerItems(step.messages, ['body', 'key'])) yield { ...step, messages };
  if (step.do === 'settle')
    for (const settlements of simplerItems(step.settlements, ['how', 'index']))
      yield { ...step, settlements };
  if (step.do === 'work') for (const queues of shorter(step.queues)) yield { ...step, queues };
}
