import { channelNameProblem, type ChannelName } from '../../../core/channel-name.ts';
import { ReplyError } from '../wire/reply.ts';

/** First token of every channel of this connector. */
export const PREFIX = 'amqp.';

/** The maximum length of a queue's channel name, including the prefix and the virtual host. */
const CHANNEL_CHARS_MAX = 255;

/** The names whose channel in access rules is remembered. */
const RULE_CHANNELS_MAX = 4_096;

/** Characters that a channel name may not contain. */
// eslint-disable-next-line no-control-regex -- control characters are exactly what is refused
const ILLEGAL = /[;:*>\s\u0000-\u001f\u007f]/u;

export interface NameRules {
  /** The segment that stands for the virtual host `/`. */
  readonly defaultVhost: string;
  /** When false, illegal characters are percent-encoded instead of refused. */
  readonly strict: boolean;
  /** Gets a sentence about each new name that only `strict: false` allows. */
  readonly onRelaxed?: (problem: string) => void;
}

/** Maps virtual hosts and queues to channels: queue `q` of virtual host `v` is channel `amqp.{v}.{q}`. */
export class QueueChannelMapping {
  readonly #rules: NameRules;
  /** By name. Access rules are checked for each publish and each acknowledgement. */
  readonly #ruleChannels = new Map<string, { readonly vhost: string; readonly channel: ChannelName }>();

  constructor(rules: NameRules) {
    this.#rules = rules;
  }

  /**
   * The channel name segment for a virtual host. A `.` is always percent-encoded, because two
   * virtual hosts could otherwise share channels. Throws 402, which closes the connection, for
   * illegal characters and for the name that is reserved for `/`.
   */
  vhostSegment(vhost: string): string {
    if (vhost === '/') return this.#rules.defaultVhost;
    if (vhost === '') throw new ReplyError(530, 'vhost  not found');
    if (vhost === this.#rules.defaultVhost) {
      throw new ReplyError(402, `vhost '${vhost}' is reserved: connect to '/'`, {
        setting: 'CONNECTORS_AMQP_DEFAULT_VHOST',
      });
    }
    if (this.#rules.strict) {
      // Else `a%2Eb` would have the queues of `a.b`.
      const problem = vhost.includes('%2E') ? "contains '%2E'" : nameProblem(vhost);
      if (problem !== undefined) throw strictRefusal(402, `vhost name '${vhost}' ${problem}`);
      return vhost.replaceAll('.', '%2E');
    }
    return encodeIllegal(vhost).replaceAll('.', '%2E');
  }

  /** The channel of a queue. Refused with 406: illegal characters, a trailing `.`, more than 255 characters together. */
  channelOf(vhostSegment: string, queue: string): ChannelName {
    let segment = queue;
    if (this.#rules.strict) {
      const problem = nameProblem(queue);
      if (problem !== undefined) throw strictRefusal(406, `queue name '${queue}' ${problem}`);
    } else {
      segment = encodeIllegal(queue);
    }
    const channel = `${PREFIX}${vhostSegment}.${segment}`;
    // Encoding can lengthen a name, so without strict names only the broker's own length limit
    // applies.
    if (this.#rules.strict && channel.length > CHANNEL_CHARS_MAX) {
      throw strictRefusal(
        406,
        `the channel name of the queue is longer than ${CHANNEL_CHARS_MAX} characters`,
      );
    }
    const problem = channelNameProblem(channel);
    if (problem !== undefined) throw new ReplyError(406, problem);
    return channel as ChannelName;
  }

  /** The name of a queue or an exchange in access rules and routes. Unlike `channelOf`, it refuses nothing. */
  ruleChannel(vhost: string, name: string): ChannelName {
    const known = this.#ruleChannels.get(name);
    if (known?.vhost === vhost) return known.channel;
    if (this.#ruleChannels.size >= RULE_CHANNELS_MAX) this.#ruleChannels.clear();
    const channel = this.#buildRuleChannel(vhost, name);
    if (name.length <= CHANNEL_CHARS_MAX) this.#ruleChannels.set(name, { vhost, channel });
    return channel;
  }

  #buildRuleChannel(vhost: string, name: string): ChannelName {
    let segment = vhost;
    try {
      segment = this.vhostSegment(vhost);
      return this.channelOf(segment, name);
    } catch {
      // An exchange can have any name, and the virtual host may have been created under other settings.
      return `${PREFIX}${segment}.${name}` as ChannelName;
    }
  }

  /** Stands for every name in a virtual host. No channel has a `*`, so a right matches this only with a final wildcard. */
  wholeVhost(vhost: string): ChannelName {
    return `${this.ruleChannel(vhost, '')}*` as ChannelName;
  }

  /** Tells `onRelaxed` if strict names would refuse this new virtual host or queue. */
  noteNew(vhost: string, queue?: string): void {
    const { strict, defaultVhost, onRelaxed } = this.#rules;
    if (strict || onRelaxed === undefined) return;
    const mapping = new QueueChannelMapping({ defaultVhost, strict: true });
    try {
      const segment = mapping.vhostSegment(vhost);
      if (queue !== undefined) mapping.channelOf(segment, queue);
    } catch {
      const subject = queue === undefined ? `virtual host '${vhost}'` : `queue '${queue}'`;
      onRelaxed(`The name of the AMQP ${subject} has special characters, or is too long for strict names.`);
    }
  }
}

function strictRefusal(code: 402 | 406, reason: string): ReplyError {
  const setting = 'CONNECTORS_AMQP_STRICT_NAMES';
  return new ReplyError(code, `${reason}; ${setting}=false allows it`, { setting });
}

function nameProblem(name: string): string | undefined {
  if (ILLEGAL.test(name)) return "contains one of ';', ':', '*', '>' or white space";
  if (name.endsWith('.')) return "ends with '.'";
  return undefined;
}

/** Percent-encodes what a channel name cannot hold, `%` itself, and a trailing `.`. Different names stay different. */
function encodeIllegal(name: string): string {
  let out = '';
  for (const char of name) {
    out += char === '%' || ILLEGAL.test(char) ? encode(char) : char;
  }
  return out.endsWith('.') ? `${out.slice(0, -1)}%2E` : out;
}

function encode(char: string): string {
  let out = '';
  for (const byte of Buffer.from(char, 'utf8')) out += `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  return out;
}

/**
 * The channel name under which access rules apply to a queue or an exchange. An exchange name that
 * is not a legal queue name is used unchanged.
 */
export function channelOf(mapping: QueueChannelMapping, vhost: string, resource: string): ChannelName {
  // Unlike `ruleChannel`, this refuses an illegal virtual host.
  mapping.vhostSegment(vhost);
  return mapping.ruleChannel(vhost, resource);
}
