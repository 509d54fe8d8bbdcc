import type { ChannelAddress } from '../../kit/resources/addresses.ts';
import { channelOf, PREFIX, QueueChannelMapping } from '../mapping/queue-channel.ts';
import { parseAddress } from '../amqp10/addresses.ts';
import type { AmqpConfig } from '../config.ts';
import { TopicTrie } from '../topology/topic-trie.ts';
import { EMPTY_TABLE } from '../wire/field-table.ts';

const BUILT_IN = /^amq\.(?:direct|fanout|topic|headers|match)$/;

/** Reads STOMP's destinations and AMQP 1.0's addresses, in the virtual host `/`. `topicExchange` is that of `/topic/`. */
export function readAddress(
  config: AmqpConfig,
  topicExchange: string,
  text: string,
): ChannelAddress | undefined {
  const mapping = new QueueChannelMapping({ defaultVhost: config.defaultVhost, strict: config.strictNames });
  const prefix = `${PREFIX}${config.defaultVhost}.`;
  const named = (name: string): ChannelAddress => ({
    channel: name.includes('*') ? prefix + name : channelOf(mapping, '/', name),
    isBuiltIn: BUILT_IN.test(name),
  });
  if (text.startsWith(prefix)) return text.includes('%') ? undefined : named(text.slice(prefix.length));
  const path = text.replace(/^stomp\./, '').replace(/^\/reply-queue\//, '/queue/');
  const {
    queue,
    exchange = '',
    routingKey = '',
  } = (path.startsWith('/') ? parseAddress(path) : undefined) ?? {};
  if (queue !== undefined) return named(queue);
  if (exchange === '') return undefined;
  const whole = named(path.startsWith('/topic/') ? topicExchange : exchange);
  if (routingKey === '' || routingKey === '#') return whole;
  return { ...whole, part: { property: 'routingKey', attribute: 'CC', matches: keyMatcher(routingKey) } };
}

function keyMatcher(routingKey: string): (key: string) => boolean {
  const trie = new TopicTrie();
  trie.add({
    source: '',
    destination: { kind: 'queue', name: '' },
    routingKey,
    arguments: EMPTY_TABLE,
    durable: false,
  });
  return (key) => [...trie.match(key)].length > 0;
}
