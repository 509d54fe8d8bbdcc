/* The steps of a script. Names are written without the name of the run, which a session adds as their second level. */
import { withoutOneField } from '../../support/harness/scripts.ts';

export type Qos = 0 | 1 | 2;

/** A short time has passed when the step that starts it ends, and a long one never does. So no result depends on the machine's speed. */
export type Duration = 'short' | 'long';

/** The clients `a`, `b` and `c` have filters that never overlap. This one's do. */
export const OVERLAPPING = 'o';
/** These join shared subscriptions. */
export const MEMBERS: readonly string[] = ['s', 't', 'u'];
/** It is connected throughout, and is the only subscriber of `WATCHED_TOPIC` and `UNRELEASED_TOPIC`. */
export const WATCHER = 'watcher';
export const WATCHED_TOPIC = '$w/will';
export const UNRELEASED_TOPIC = '$w/unreleased';
/** Only shared subscriptions match these. */
export const SHARED_TOPICS: readonly string[] = ['s/1', 's/2'];
export const SHARES = { g: '$share/g/s/+', h: '$share/h/s/1' } as const;
/** Deliveries with this subscription identifier belong to the group `h`, which only MQTT 5 joins. */
export const GROUP_H_ID = 100_000;

export interface Message {
  /** Its payload is `m` and this number, which rises through the script. 0 is an empty payload. */
  readonly id: number;
  /** So many dots follow the payload. */
  readonly padding?: number | undefined;
  readonly topic: string;
  readonly qos: Qos;
  readonly retain?: boolean | undefined;
  readonly expiry?: Duration | undefined;
  readonly hasProperties?: boolean | undefined;
}

export interface Will extends Message {
  readonly delay?: Duration | undefined;
}

export interface Filter {
  readonly filter: string;
  readonly qos: Qos;
  readonly noLocal?: boolean | undefined;
  readonly retainAsPublished?: boolean | undefined;
  readonly retainHandling?: number | undefined;
}

interface By<Name extends string> {
  readonly do: Name;
  readonly client: string;
}

/** It takes the session over if the client is connected. */
export interface Connect extends By<'connect'> {
  readonly version: 4 | 5;
  readonly clean?: boolean | undefined;
  readonly expiry?: Duration | undefined;
  readonly receiveMaximum?: number | undefined;
  readonly will?: Will | undefined;
}

export interface Disconnect extends By<'disconnect'> {
  /** Without it, the client closes its socket and sends no DISCONNECT. */
  readonly how?: 'normal' | 'with-will' | undefined;
  readonly expiry?: Duration | 'none' | undefined;
  /** Published directly before, without waiting for acknowledgements. */
  readonly messages?: readonly Message[] | undefined;
}

export interface Subscribe extends By<'subscribe'> {
  readonly filters: readonly Filter[];
  readonly id?: number | undefined;
}

export interface Unsubscribe extends By<'unsubscribe'> {
  readonly filters: readonly string[];
}

/** Its messages are sent in one write. */
export interface Publish extends By<'publish'> {
  readonly messages: readonly Message[];
}

/** Publishes to `UNRELEASED_TOPIC` with QoS 2, and sends no PUBREL. */
export interface Begin extends By<'begin'> {
  readonly id: number;
}

/** Sends the missing PUBRELs. With `repeats`, it first publishes those of an earlier connection again. */
export interface Release extends By<'release'> {
  readonly repeats?: boolean | undefined;
}

/** Sends the next acknowledgement for `count` held messages, after the oldest `skip`. */
export interface Ack extends By<'ack'> {
  readonly count: number;
  readonly skip?: number | undefined;
  /** With an error code, in MQTT 5. */
  readonly refuses?: boolean | undefined;
}

/** From `hold` until `flow`, a client acknowledges only in `ack` steps, also after it has reconnected. */
export type Step =
  | Connect
  | Disconnect
  | Subscribe
  | Unsubscribe
  | Publish
  | Begin
  | Release
  | Ack
  | By<'hold'>
  | By<'flow'>;

export const isShare = (name: string): boolean => name.startsWith('$share');

/** A session names the topics so that shared and other filters never match the same one. */
export function matches(given: string, topic: string): boolean {
  const filter = given.replace(/^\$share\/\w+\//, '');
  if (isShare(given) !== SHARED_TOPICS.includes(topic)) return false;
  const levels = topic.split('/');
  if (topic.startsWith('$') && /^[+#]/.test(filter)) return false;
  for (const [index, part] of filter.split('/').entries()) {
    if (part === '#') return true;
    if (levels[index] === undefined || (part !== '+' && part !== levels[index])) return false;
  }
  return filter.split('/').length === levels.length;
}

function* simplerItems<T extends object>(items: readonly T[], required: readonly string[]): Generator<T[]> {
  if (items.length > 1) for (const index of items.keys()) yield items.toSpliced(index, 1);
  for (const [index, item] of items.entries())
    for (const simple of withoutOneField(item, required)) yield items.with(index, simple);
}

const MESSAGE_FIELDS = ['id', 'topic', 'qos'];

export function* simpler(step: Step): Generator<Step> {
  const required = ['do', 'client', 'version', 'filters', 'id', 'count'];
  yield* withoutOneField(step, step.do === 'publish' ? [...required, 'messages'] : required);
  if (step.do === 'publish')
    for (const messages of simplerItems(step.messages, MESSAGE_FIELDS)) yield { ...step, messages };
  if (step.do === 'subscribe')
    for (const filters of simplerItems(step.filters, ['filter', 'qos'])) yield { ...step, filters };
  if (step.do === 'connect' && step.will)
    for (const will of withoutOneField(step.will, MESSAGE_FIELDS)) yield { ...step, will };
}
