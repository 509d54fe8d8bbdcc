import type { ResourceKind } from '../../../core/access/resource.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { AmqpError, CONDITIONS } from '../../../transport/amqp10/types/errors.ts';
import { channelProblem } from '../rules.ts';
import { DYNAMIC_PREFIX, PATTERNS } from './config.ts';

export type Pattern = (typeof PATTERNS)[number];

export interface ChannelAddress {
  readonly pattern: Pattern;
  readonly channel: ChannelName;
}

/** A channel, the reply address of a request, or a dynamic node. */
export type Address =
  | ChannelAddress
  | { readonly pattern: 'responses'; readonly name: string }
  | { readonly pattern: 'dynamic'; readonly name: string };

const CHANNEL_BYTES_MAX = 255;

/** What access rules call the channels of each pattern. */
export const RESOURCE_KINDS: Readonly<Record<Pattern, ResourceKind>> = {
  queues: 'queue',
  events: 'events',
  'events-store': 'log',
  commands: 'commands',
  queries: 'queries',
};

/** Throws `amqp:not-found` for a bad address. The capabilities `queue` and `topic`, which JMS sends, give a bare name its pattern. */
export function parseAddress(
  text: string,
  defaultPattern: Pattern,
  capabilities: readonly string[] = [],
): Address {
  if (text.startsWith(DYNAMIC_PREFIX)) return { pattern: 'dynamic', name: text };
  const [, prefix, name = ''] = /^\/?(?:([^/]*)\/)?(.*)$/s.exec(text) ?? [];
  if (prefix === 'responses' && name !== '') return { pattern: prefix, name };
  const hinted = capabilities.includes('queue')
    ? 'queues'
    : capabilities.includes('topic')
      ? 'events'
      : defaultPattern;
  const pattern = PATTERNS.find((one) => one === (prefix ?? hinted));
  const refuse = (problem: string): AmqpError =>
    new AmqpError(CONDITIONS.notFound, `'${text}' is not an address: ${problem}`);
  if (pattern === undefined) throw refuse(`it must begin with ${PATTERNS.join('/, ')}/ or responses/`);
  if (Buffer.byteLength(name) > CHANNEL_BYTES_MAX)
    throw refuse(`a channel has at most ${CHANNEL_BYTES_MAX} bytes`);
  const problem = name.includes(':') ? "a channel cannot contain ':'" : channelProblem(name);
  if (problem !== undefined) throw refuse(problem);
  return { pattern, channel: name as ChannelName };
}
