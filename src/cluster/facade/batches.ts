import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError, isOutage } from '../../core/errors.ts';
import type { AppendResult } from '../../core/log-types.ts';
import type { OutgoingMessage } from '../../core/message.ts';
import type { LeaseToken, SendOutcome, SettleRequest, SettleResult } from '../../core/queue-types.ts';
import { writerOf, type AdmitRequest, type SendOptions } from '../../core/send-types.ts';
import type { Dispatcher, Part, Scope } from './dispatcher.ts';
import { notLeader } from '../../core/ports/leadership.ts';
import { asUnknown, type Partition } from '../partitions/partition.ts';
import { BRIEFLY } from './route.ts';

export const QUEUES: Scope = { kind: 'queue', creates: false };
export const LOGS: Scope = { kind: 'log', creates: false };
export const QUEUES_OR_CREATE: Scope = { kind: 'queue', creates: true };
export const LOGS_OR_CREATE: Scope = { kind: 'log', creates: true };

export const numbered = (scope: Scope): Scope => ({ ...scope, isNumbered: true });
export const repeatable = (scope: Scope): Scope => ({ ...scope, isRepeatable: true });

/**
 * Implements `Broker.send` across partitions. If one partition fails while another stores its messages, the failed
 * partition's messages are reported as refused.
 */
export function send(
  dispatcher: Dispatcher,
  messages: readonly OutgoingMessage[],
  { createMissing = false, ...options }: SendOptions,
): Promise<readonly SendOutcome[]> {
  const { together, allOrNothing, acks, append, positions } = options;
  if (
    positions !== undefined ||
    options.partOf?.via !== undefined ||
    together === true ||
    allOrNothing === true ||
    (acks?.length ?? 0) + (append?.length ?? 0) > 0
  ) {
    const whole = (): Promise<readonly SendOutcome[]> => sendAtomically(dispatcher, messages, options);
    return createMissing ? dispatcher.afterCreating('queue', messages, whole) : whole();
  }
  const scope = createMissing ? QUEUES_OR_CREATE : QUEUES;
  const parts = dispatcher.parts(numbered(scope), messages, (partition, items, call) =>
    partition.send(items, { ...options, call }),
  );
  return onlyResultOf(parts) ?? gatherOutcomes(parts);
}

/** Implements `Broker.admit`: asks the partition that will write the parts, and each that has a target. */
export async function admit(dispatcher: Dispatcher, request: AdmitRequest): Promise<void> {
  const asked = new Map<number, Promise<void>>();
  const ask = (scope: Scope, channel: ChannelName): void => {
    const number = dispatcher.partitionOf(scope.kind, channel);
    if (!asked.has(number))
      asked.set(
        number,
        dispatcher.one(repeatable(scope), channel, (partition) => partition.admit(request)),
      );
  };
  const { via, queues, logs } = request;
  if (via !== undefined) ask(via.kind === 'log' ? LOGS : QUEUES, via.channel);
  for (const { channel } of queues) ask(QUEUES, channel);
  for (const { channel } of logs) ask(LOGS, channel);
  await Promise.all(asked.values());
}

async function gatherOutcomes(
  parts: readonly Part<OutgoingMessage, readonly SendOutcome[]>[],
): Promise<readonly SendOutcome[]> {
  const results = await Promise.allSettled(parts.map(({ result }) => result));
  const errors = results.flatMap((one) => (one.status === 'rejected' ? BrokerError.from(one.reason) : []));
  if (errors.length === results.length)
    throw BrokerError.from(errors.find(({ errorCode }) => errorCode === 'outcome-unknown') ?? errors[0]);
  const outcomes = results.map((result, i): readonly SendOutcome[] => {
    if (result.status === 'fulfilled') return result.value;
    const refusal = { ok: false, error: BrokerError.from(result.reason) } as const;
    return parts[i]?.items.map(() => refusal) ?? [];
  });
  return inBatchOrder(parts, outcomes);
}

/**
 * Sends the batch as one journal entry in one partition. Acknowledgements for other partitions are sent once that entry
 * is durable, so a crash in between redelivers their messages.
 */
function sendAtomically(
  dispatcher: Dispatcher,
  messages: readonly OutgoingMessage[],
  options: SendOptions,
): Promise<readonly SendOutcome[]> {
  const { acks = [] } = options;
  const first = options.partOf?.via ?? writerOf(messages[0], options);
  if (first === undefined) return Promise.resolve([]);
  const scope = first.kind === 'log' ? LOGS : QUEUES;
  const source = dispatcher.partitionOf(scope.kind, first.channel);
  const others = acks.filter(({ channel }) => dispatcher.partitionOf('queue', channel) !== source);
  const apart = new Set(others);
  const own = apart.size === 0 ? acks : acks.filter((ack) => !apart.has(ack));
  const { onlyAsLeader = false } = options;
  const how = onlyAsLeader ? { ...scope, ...BRIEFLY } : numbered(scope);
  const sent = dispatcher.one(how, first.channel, (partition, leader, call) =>
    leader !== undefined && onlyAsLeader
      ? Promise.reject(notLeader())
      : partition.send(
          messages,
          options.acks === undefined
            ? { ...options, together: true, call }
            : { ...options, together: true, call, acks: dispatcher.withoutLost(own, 'ack') },
        ),
  );
  if (others.length === 0) return sent;
  return sent.then(async (outcomes) => {
    const wasRefused = options.allOrNothing === true && outcomes.some(({ ok }) => !ok);
    if (!wasRefused)
      await settle(dispatcher, { tokens: others, settlement: { kind: 'ack' }, durable: true }).catch(
        (caught: unknown) => Promise.reject(asUnknown(caught)),
      );
    return outcomes;
  });
}

/**
 * Implements `Broker.settle` across partitions. If the call rejects, the tokens of other partitions may still have been
 * settled. `onSend` is called for each attempt to send tokens to a partition.
 */
export function settle(
  dispatcher: Dispatcher,
  request: SettleRequest,
  onSend?: (partition: Partition, tokens: readonly LeaseToken[]) => void,
): Promise<SettleResult> {
  // Only a settlement that is not durable may be repeated without a call number. The leader refuses the repeat if the first
  // attempt succeeded, and the caller of a durable settlement would act on that refusal.
  const scope = { ...QUEUES, isNumbered: true, isRepeatable: request.durable !== true };
  const parts = dispatcher.parts(scope, request.tokens, (partition, tokens, call) => {
    onSend?.(partition, tokens);
    return partition.settle({
      ...request,
      tokens: dispatcher.withoutLost(tokens, request.settlement.kind),
      call,
    });
  });
  return (
    onlyResultOf(parts) ??
    Promise.all(parts.map(({ result }) => result)).then((results) => {
      const merged = (list: keyof SettleResult): number[] =>
        results
          .flatMap((one, i) => (one[list] ?? []).map((at) => parts[i]?.indexes[at] as number))
          .sort((a, b) => a - b);
      const kept = merged('kept');
      return { refused: merged('refused'), ...(kept.length > 0 && { kept }) };
    })
  );
}

/** Implements `Broker.append` across partitions. If one of several fails, the others may still store their events. */
export function append(
  dispatcher: Dispatcher,
  events: readonly OutgoingMessage[],
  createMissing: boolean,
): Promise<readonly AppendResult[]> {
  const scope = createMissing ? LOGS_OR_CREATE : LOGS;
  const parts = dispatcher.parts(numbered(scope), events, (partition, items, call) =>
    partition.append(items, { call }),
  );
  return (
    onlyResultOf(parts) ??
    Promise.all(parts.map(({ result }) => result)).then(
      (results) => inBatchOrder(parts, results),
      (caught: unknown) => {
        throw isOutage(caught) ? asUnknown(caught) : caught;
      },
    )
  );
}

function onlyResultOf<Result>(parts: readonly Part<unknown, Result>[]): Promise<Result> | undefined {
  return parts.length === 1 ? parts[0]?.result : undefined;
}

function inBatchOrder<T>(parts: readonly Part<unknown, unknown>[], results: readonly (readonly T[])[]): T[] {
  const all = new Array<T>(parts.reduce((sum, { indexes }) => sum + indexes.length, 0));
  parts.forEach(({ indexes }, i) => indexes.forEach((index, at) => (all[index] = results[i]?.[at] as T)));
  return all;
}
