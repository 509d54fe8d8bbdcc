/** KubeMQ's topic grammar: the first level chooses the pattern, and the other levels, joined with dots, name the channel. */
import { channelNameProblem, type ChannelName } from '../../../core/channel-name.ts';
import type { ResourceKind } from '../../../core/access/resource.ts';
import type { MqttConfig } from '../config.ts';
import { MqttError } from '../wire/reasons.ts';

export const REPLY_PREFIX = '$reply/';

const KINDS = new Map<string, ResourceKind>([
  ['events', 'events'],
  ['store', 'log'],
  ['queues', 'queue'],
  ['commands', 'commands'],
  ['queries', 'queries'],
]);

export interface Target {
  readonly kind: ResourceKind;
  /** Of a filter, with `*` for `+` and `>` for `#`. */
  readonly channel: ChannelName;
  /** What precedes the channel's levels in the topic. */
  readonly prefix: string;
}

/** Whether the topic or filter stays an ordinary one. */
export function isOrdinary(topic: string, { defaultPattern }: MqttConfig): boolean {
  return (
    defaultPattern === 'mqtt' && !topic.startsWith(REPLY_PREFIX) && !KINDS.has(topic.split('/', 1)[0] ?? '')
  );
}

/** Throws an MqttError with `reason` for a topic or filter that names no channel. */
export function targetOf(topic: string, { defaultPattern }: MqttConfig, reason: number): Target {
  const [first = '', ...rest] = topic.split('/');
  const isPrefixed = KINDS.has(first);
  const kind = KINDS.get(isPrefixed ? first : defaultPattern);
  const levels = isPrefixed ? rest : [first, ...rest];
  const refusal = (problem: string): MqttError =>
    new MqttError(reason, `The topic '${topic}' names no channel: ${problem}`);
  if (topic.startsWith(REPLY_PREFIX)) throw refusal('only the broker sends replies');
  if (kind === undefined) throw refusal(`it must begin with one of ${[...KINDS.keys()].join('/, ')}/`);
  if (levels.length === 0 || levels.includes('')) throw refusal('it has an empty level');
  const problem = channelNameProblem(levels.join('.'));
  if (problem !== undefined) throw refusal(problem);
  const channel = levels.map((level) => (level === '+' ? '*' : level === '#' ? '>' : level)).join('.');
  return { kind, channel: channel as ChannelName, prefix: isPrefixed ? `${first}/` : '' };
}

/** Other protocols can name a channel with the characters that are wildcards here. */
export function topicOf(prefix: string, channel: string): string {
  return prefix + channel.replaceAll('.', '/').replace(/[+#]/g, '_');
}
