import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Settlement } from '../../../core/queue-types.ts';
import { InjectedFault } from '../../../core/ports/faults.ts';
import { OWN_TEXTS, TEXTS } from '../error-texts.ts';
import { nativeText } from '../errors.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { queueNameProblem } from '../rules.ts';
import type { NativeService } from '../service.ts';
import { DownstreamType, type QueuesDownstreamRequest } from '../wire/messages.ts';
import { makeMoveTarget } from './move-target.ts';
import type { Taken, Transaction } from './transaction.ts';

/**
 * The request metadata key that asks for a response to a successful settlement. KubeMQ's clients
 * expect none.
 */
export const CONFIRM_KEY = 'polymq.confirm';
/**
 * The metadata key of a NAck that delays redelivery by this many milliseconds. KubeMQ's API has no
 * back-off.
 */
export const DELAY_KEY = 'polymq.delay-ms';

type Verb = 'ack' | 'nack' | 'requeue';

export interface Decision {
  readonly verb: Verb;
  readonly settlement: Settlement;
  /** Undefined means all unsettled messages of the transaction. */
  readonly range: readonly number[] | undefined;
  readonly isConfirmed: boolean;
}

const VERBS = new Map<number, { readonly verb: Verb; readonly isRange: boolean }>([
  [DownstreamType.ackAll, { verb: 'ack', isRange: false }],
  [DownstreamType.ackRange, { verb: 'ack', isRange: true }],
  [DownstreamType.nackAll, { verb: 'nack', isRange: false }],
  [DownstreamType.nackRange, { verb: 'nack', isRange: true }],
  [DownstreamType.reQueueAll, { verb: 'requeue', isRange: false }],
  [DownstreamType.reQueueRange, { verb: 'requeue', isRange: true }],
]);

/** Parses a settlement request, or returns an error text. */
export function decisionOf(request: QueuesDownstreamRequest): Decision | string {
  const kind = VERBS.get(request.requestType);
  if (kind === undefined) return TEXTS.requestUnknown;
  const { verb, isRange } = kind;
  if (verb === 'requeue') {
    if (request.reQueueChannel === '') return TEXTS.requeueChannelEmpty;
    const problem = queueNameProblem(request.reQueueChannel);
    if (problem !== undefined) return problem;
  }
  // The doubled "of" is KubeMQ's.
  if (isRange && request.sequenceRange.length === 0) return `cannot ${verb} empty list of of offsets`;
  const delayMs = verb === 'nack' ? delayOf(request) : 0;
  if (delayMs === undefined) return OWN_TEXTS.nackDelay;
  return {
    verb,
    settlement: settlementOf(verb, { channel: request.reQueueChannel, delayMs }),
    range: isRange ? request.sequenceRange : undefined,
    isConfirmed: request.metadata.get(CONFIRM_KEY) === 'true',
  };
}

/** Returns undefined if the value is not a valid delay. */
function delayOf({ metadata }: QueuesDownstreamRequest): number | undefined {
  const text = metadata.get(DELAY_KEY) ?? '0';
  const delayMs = Number(text);
  return /^\d+$/.test(text) && delayMs <= NATIVE_LIMITS.delaySecondsMax * 1000 ? delayMs : undefined;
}

function settlementOf(verb: Verb, to: { readonly channel: string; readonly delayMs: number }): Settlement {
  switch (verb) {
    case 'ack':
      return { kind: 'ack' };
    case 'nack':
      return { kind: 'nack', to: 'tail', cause: 'failed', ...(to.delayMs > 0 && { delayMs: to.delayMs }) };
    case 'requeue':
      return { kind: 'move', channel: to.channel as ChannelName };
  }
}

/**
 * Applies a decision and returns an error text, if any. Known sequences are settled even when
 * others are unknown, and the text names the first unknown one. The messages leave the transaction
 * synchronously, and are put back if the broker fails. Rejects if the stream must end: with
 * `InjectedFault`, or because the queue's leader has given up on this node's leases.
 */
export async function settle(
  service: NativeService,
  transaction: Transaction,
  decision: Decision,
): Promise<string | undefined> {
  const taken = transaction.take(decision.range);
  let unknown = taken.unknown[0];
  const [first] = taken.deliveries;
  if (first !== undefined) {
    const { settlement } = decision;
    try {
      if (settlement.kind === 'move') await makeMoveTarget(service, first.channel, settlement.channel);
      const { refused } = await service.broker.settle({
        tokens: taken.deliveries,
        settlement,
        durable: decision.isConfirmed,
      });
      service.counters.messages_settled += taken.deliveries.length - refused.length;
      unknown ??= refused[0] === undefined ? undefined : taken.deliveries[refused[0]]?.sequence;
    } catch (caught) {
      const { kind, message } = BrokerError.from(caught);
      // Clients open a new stream after UNAVAILABLE.
      if (kind === 'lease-lost') throw new BrokerError('unavailable', message);
      transaction.putBack(taken);
      if (caught instanceof InjectedFault) throw caught;
      return failureText(decision.verb, taken, nativeText(caught));
    }
  }
  if (unknown === undefined) return undefined;
  // KubeMQ uses the text of ack for requeue too.
  return `invalid ${decision.verb === 'nack' ? 'nack' : 'ack'} sequence id ${unknown}`;
}

function failureText(verb: Verb, { deliveries }: Taken, text: string): string {
  const sequence = deliveries[0]?.sequence ?? 0;
  switch (verb) {
    case 'ack':
      return text;
    case 'nack':
      return `nack message with seq ${sequence} failed, ${text}`;
    case 'requeue':
      return `re-queue message with seq ${sequence} failed, ${text}`;
  }
}
