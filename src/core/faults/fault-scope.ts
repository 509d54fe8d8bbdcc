import { globMatcher } from '../../base/glob.ts';
import type { ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import {
  CALL_FAULT_KINDS,
  FIRST_IN_FIRST_OUT,
  type DeliveryGuarantees,
  type FaultInput,
  type FaultKind,
} from '../ports/faults.ts';
import type { Channels } from '../queue/channels.ts';

import type { FaultRule } from './fault-rules.ts';

/** Gets a channel name, or a pattern that begins with the connector's prefix. Undefined: it is a native channel. */
export type DescribeChannel = (name: string) => DeliveryGuarantees | undefined;

/** Which channels a fault covers, and what it may do to them. */
export class FaultScope {
  readonly #channels: Channels;
  readonly #core: CoreContext;
  readonly #describers = new Map<string, DescribeChannel>();
  /** By prefix: the kinds that a connector applies to its logs itself. */
  readonly #logFaultKinds = new Map<string, readonly FaultKind[]>();

  constructor(core: CoreContext, channels: Channels) {
    this.#core = core;
    this.#channels = channels;
  }

  describe(prefix: string, describe: DescribeChannel, logFaultKinds?: readonly FaultKind[]): void {
    this.#describers.set(prefix, describe);
    if (logFaultKinds !== undefined) this.#logFaultKinds.set(prefix, logFaultKinds);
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
    const names = this.#candidates(channel);
    const logKinds = names.map((name) => this.#logFaultKindsOf(name));
    if (kind === 'rebalance' && !logKinds.some((kinds) => kinds?.includes(kind)))
      refuse('it has no consumer groups that could rebalance');
    if (logKinds.every((kinds) => kinds !== undefined)) {
      const taken = [...new Set([...logKinds.flat(), ...CALL_FAULT_KINDS])];
      if (!taken.includes(kind))
        refuse(
          `its readers get every message in the stored order and at once. It takes only ${taken.join(', ')}`,
        );
      const name = names[0] as ChannelName;
      const whole = name.includes('*') ? name : this.#core.events.placeNamed(name)?.resource;
      if (whole !== name) refuse(`a fault covers all partitions, so give ${whole ?? 'their topic'}`);
      return;
    }
    const candidates = names.map((name) => this.guaranteesOf(name));
    if (kind === 'reorder' && candidates.every(({ ordered }) => ordered))
      refuse('it delivers in order. Only messages whose protocol promises no order can be reordered');
    if (kind === 'duplicate' && candidates.every(({ exactlyOnce }) => exactlyOnce))
      refuse(
        'it never delivers an acknowledged message again. To test redelivery, add an error fault for the operation ack',
      );
    if ((kind === 'duplicate' || kind === 'delay') && this.#isPlainLog(channel as ChannelName))
      refuse(
        'it is a stream or an Events Store channel, which takes only error, lose-response, disconnect and slow',
      );
  }

  /**
   * The kinds of faults that a connector applies itself to the log of this name, if any. A name with the connector's prefix
   * counts as the connector's, unless a native channel already has that name.
   */
  #logFaultKindsOf(name: string): readonly FaultKind[] | undefined {
    const channel = name as ChannelName;
    const exists = this.#channels.logs?.has(channel) === true || this.#channels.find(channel) !== undefined;
    for (const [prefix, kinds] of this.#logFaultKinds)
      if (name.startsWith(prefix) && (!exists || this.#describers.get(prefix)?.(name) !== undefined))
        return kinds;
    return undefined;
  }

  #isPlainLog(name: ChannelName): boolean {
    const real = this.realName(name);
    const isLog = this.#channels.logs?.has(real) === true && this.#channels.find(real) === undefined;
    return isLog && this.#core.events.placeNamed(real)?.view.hasTopics !== true;
  }

  /** A name or a pattern for each kind of channel that a pattern can match. */
  #candidates(pattern: string): readonly string[] {
    const star = pattern.indexOf('*');
    if (star < 0) return [this.realName(pattern as ChannelName)];
    const head = pattern.slice(0, star);
    const tail = pattern.slice(pattern.lastIndexOf('*'));
    const matches = globMatcher(pattern);
    return [
      pattern,
      ...[...this.#describers.keys()]
        .filter((prefix) => prefix.startsWith(head))
        .map((prefix) => prefix + tail),
      ...this.#channels.aliases.list().flatMap(({ alias, channel }) => (matches(alias) ? [channel] : [])),
    ];
  }
}
