import { globMatcher } from '../../base/glob.js';
import type { ChannelName } from '../channel-name.js';
import type { CoreContext } from '../core-context.js';
import { BrokerError } from '../errors.js';
import { FIRST_IN_FIRST_OUT, type DeliveryGuarantees, type FaultInput } from '../ports/faults.js';
import type { Channels } from '../queue/state/channels.js';

import type { FaultRule } from './fault-rules.js';

/** Gets a channel name, or a pattern that begins with the connector's prefix. Undefined: it is a native channel. */
export type DescribeChannel = (name: string) => DeliveryGuarantees | undefined;

/** Which channels a fault covers, and what it may do to them. */
export class FaultScope {
  readonly #channels: Channels;
  readonly #core: CoreContext;
  readonly #describers = new Map<string, DescribeChannel>();

  constructor(core: CoreContext, channels: Channels) {
    this.#core = core;
    this.#channels = channels;
  }

  describe(prefix: string, describe: DescribeChannel): void {
    this.#describers.set(prefix, describe);
  }

  guaranteesOf(name: string): DeliveryGuarantees {
    for (const [prefix, describe] of this.#describers)
      if (name.startsWith(prefix)) return describe(name) ?? FIRST_IN_FIRST_OUT;
    return FIRST_IN_FIRST_OUT;
  }

  /** The real name of a channel. A message group stands for its queue. */
  realName(name: ChannelName): ChannelName {
    const real = this.#channels.resolve(name);
    return this.#core.queues.directory.groupedQueueOf(real)?.base.name ?? real;
  }

  /** Whether the rule's pattern matches the channel's real name or one of its aliases. */
  covers(rule: FaultRule, name: ChannelName): boolean {
    const real = this.realName(name);
    return rule.matches(real) || this.#channels.aliases.list(real).some(({ alias }) => rule.matches(alias));
  }

  /** Throws `invalid-argument` for a fault that no channel matching its pattern could ever get. */
  requirePossible({ channel, kind }: FaultInput): void {
    const refuse = (why: string): never => {
      throw new BrokerError('invalid-argument', `Cannot add a ${kind} fault for '${channel}': ${why}.`);
    };
    const candidates = this.#candidates(channel);
    if (kind === 'reorder' && candidates.every(({ ordered }) => ordered))
      refuse('it delivers in order. Only messages whose protocol promises no order can be reordered');
    if (kind === 'duplicate' && candidates.every(({ exactlyOnce }) => exactlyOnce))
      refuse(
        'it never delivers an acknowledged message again. To test redelivery, add an error fault for the operation ack',
      );
    if ((kind === 'duplicate' || kind === 'delay') && this.#isPlainLog(channel as ChannelName))
      refuse(
        'it is a stream or an Events Store channel, which takes only error, lose-response and disconnect',
      );
  }

  #isPlainLog(name: ChannelName): boolean {
    const real = this.realName(name);
    const isLog = this.#channels.logs?.has(real) === true && this.#channels.find(real) === undefined;
    return isLog && this.#core.events.placeNamed(real)?.view.hasTopics !== true;
  }

  /** The guarantees of the kinds of channel that a pattern can match. */
  #candidates(pattern: string): readonly DeliveryGuarantees[] {
    const star = pattern.indexOf('*');
    if (star < 0) return [this.guaranteesOf(this.realName(pattern as ChannelName))];
    const head = pattern.slice(0, star);
    const tail = pattern.slice(pattern.lastIndexOf('*'));
    const matches = globMatcher(pattern);
    return [
      pattern,
      ...[...this.#describers.keys()]
        .filter((prefix) => prefix.startsWith(head))
        .map((prefix) => prefix + tail),
      ...this.#channels.aliases.list().flatMap(({ alias, channel }) => (matches(alias) ? [channel] : [])),
    ].map((name) => this.guaranteesOf(name));
  }
}
