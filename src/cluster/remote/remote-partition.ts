import type { BatchLogs } from '../../core/batch-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Commit, CommitResult } from '../../core/commit-types.ts';
import { BrokerError, NOT_ADMITTED } from '../../core/errors.ts';
import type { GroupLocks, AcquiredLock } from '../../core/lock-types.ts';
import type { AppendOptions, AppendResult, LogSubscription, SubscribeRequest } from '../../core/log-types.ts';
import type { OutgoingMessage } from '../../core/message.ts';
import type {
  Consumer,
  Delivery,
  ReceiveRequest,
  SendOutcome,
  SendResult,
  SettleRequest,
  SettleResult,
} from '../../core/queue-types.ts';
import {
  NotHere,
  type ChannelStats,
  type Claim,
  type ClaimAnswer,
  type Partition,
  type PlacedConsumeRequest,
} from '../partitions/partition.ts';
import type { Member } from '../contract.ts';
import { announces } from '../features.ts';
import { readAppended, readOutcomes, readSettled } from './answer-codec.ts';
import { Attachment, type AnswerReader, type AttachParts } from './attachment.ts';
import { writeCommit } from './commit-codec.ts';
import { writeMessages } from './outgoing-codec.ts';
import { Ask, type WriteBody } from './protocol.ts';
import { writeProvenance } from './provenance-codec.ts';
import { receive, RemoteConsumer, RemoteSubscription } from './remote-readers.ts';
import { writeSend } from './send-codec.ts';
import { isSharedBatch, type AdmitRequest, type SendOptions } from '../../core/send-types.ts';
import { writeSettle, plainLock } from './request-codec.ts';
import { ChannelCalls, type ChannelCall } from '../../core/channel-calls.ts';
import { CALLS, type LockCall } from './calls.ts';
import { ask, untilAborted, type RemoteCall } from './remote-call.ts';
import { routedBatches } from '../partitions/routed-batches.ts';
import type { CallNumber } from '../../core/call-types.ts';
import {
  ACQUIRE_REQUEST,
  CONSUME_REQUEST,
  GROUP_LIST_REQUEST,
  RECEIVE_REQUEST,
  SETTLE_REQUEST,
} from './fields/queue-requests.ts';
import { SUBSCRIBE_REQUEST } from './fields/log-requests.ts';
import { leaderOnlyCheck, onlyAtLeader, sentFields } from './fields/table.ts';

/**
 * Returns a proxy for a partition that `member` leads. It works until that leadership or the link ends. Rejects with
 * `NotHere`.
 */
export async function attachPartition(parts: AttachParts): Promise<Partition> {
  let attachment: Attachment;
  try {
    attachment = new Attachment(parts);
  } catch (caught) {
    throw new NotHere(BrokerError.from(caught).message);
  }
  await attachment.attached.promise;
  return new RemotePartition(attachment, parts.member);
}

const refusalOfReceive = leaderOnlyCheck(RECEIVE_REQUEST);
const refusalOfConsume = leaderOnlyCheck(CONSUME_REQUEST);
const refusalOfSettle = leaderOnlyCheck(SETTLE_REQUEST);
const refusalOfSubscribe = leaderOnlyCheck(SUBSCRIBE_REQUEST);

class RemotePartition extends ChannelCalls implements Partition {
  readonly ended: Promise<void>;
  readonly batches: BatchLogs;
  readonly groupLocks: GroupLocks;
  readonly #attachment: Attachment;
  readonly #admits: boolean;

  constructor(attachment: Attachment, leader: Member) {
    super();
    this.#admits = announces(leader, 'admit');
    this.#attachment = attachment;
    this.ended = attachment.ended.promise;
    this.batches = remoteBatches(attachment);
    this.groupLocks = remoteLocks(attachment);
  }

  send(messages: readonly OutgoingMessage[], options: SendOptions): Promise<readonly SendOutcome[]> {
    if (isSharedBatch(options)) return Promise.reject(onlyAtLeader(options.form, 'unavailable'));
    const write: WriteBody = (w, names) => writeSend(w, names, messages, options);
    return this.#store(Ask.send, write, readOutcomes, options.call);
  }

  async admit(request: AdmitRequest): Promise<void> {
    if (this.#admits) await ask(this.#attachment, CALLS.admit, request);
  }

  receive(request: ReceiveRequest): Promise<readonly Delivery[]> {
    const refusal = refusalOfReceive(request);
    if (refusal !== undefined) return Promise.reject(refusal);
    return receive(this.#attachment, request);
  }

  consume(request: PlacedConsumeRequest): Consumer {
    const refusal = refusalOfConsume(request);
    if (refusal !== undefined) throw refusal;
    return new RemoteConsumer(this.#attachment, request);
  }

  settle(request: SettleRequest): Promise<SettleResult> {
    const refusal = refusalOfSettle(request);
    if (refusal !== undefined) return Promise.reject(refusal);
    return this.#attachment.call(
      Ask.settle,
      (w, names) => writeSettle(w, names, request),
      readSettled,
      request.call,
    );
  }

  get received(): number {
    return this.#attachment.received;
  }

  reclaim(claim: Claim): Promise<ClaimAnswer | undefined> {
    return ask(this.#attachment, CALLS.reclaim, { ...claim, received: this.received });
  }

  /**
   * Sends the settlements as an otherwise empty claim. The leader treats every claim after a node's first as a call of
   * `confirm`.
   */
  async confirm(settled: readonly SettleRequest[]): Promise<void> {
    await ask(this.#attachment, CALLS.reclaim, { node: '', held: [], settled, locks: [] });
  }

  abandon(): void {
    const error = new BrokerError('unavailable', 'The partition has a new leader');
    this.#attachment.out.session.close(error);
    this.#attachment.closed(error);
  }

  async commit(commit: Commit): Promise<CommitResult> {
    const write: WriteBody = (w, names) => writeCommit(w, names, commit);
    const sent = await this.#store(Ask.commit, write, readOutcomes, commit.call);
    return { sent: sent as SendResult[] };
  }

  protected route({ name, args }: ChannelCall): Promise<unknown> {
    const call: RemoteCall = CALLS[name];
    return ask(this.#attachment, call, ...args);
  }

  append(events: readonly OutgoingMessage[], options?: AppendOptions): Promise<readonly AppendResult[]> {
    const write: WriteBody = (w, names) => {
      writeMessages(w, names, events);
      w.u8(options?.createMissing === true ? 1 : 0);
      writeProvenance(w, events);
    };
    return this.#store(Ask.append, write, readAppended, options?.call);
  }

  subscribe(request: SubscribeRequest): LogSubscription {
    const refusal = refusalOfSubscribe(request);
    if (refusal !== undefined) throw refusal;
    return new RemoteSubscription(this.#attachment, request);
  }

  stats(channels: readonly ChannelName[]): Promise<ChannelStats> {
    return ask(this.#attachment, CALLS.stats, channels);
  }

  acceptOutboxMessages(batch: Uint8Array): Promise<void> {
    return this.#store(
      Ask.acceptOutboxMessages,
      (w) => w.block(batch),
      () => undefined,
    );
  }

  #store<T>(kind: number, write: WriteBody, read: AnswerReader<T>, number?: CallNumber): Promise<T> {
    const attachment = this.#attachment;
    if (attachment.isEnded || !attachment.out.session.isFull)
      return attachment.call(kind, write, read, number);
    return Promise.reject(
      new BrokerError(
        'unavailable',
        "The link to the leader of the channel's partition is overloaded. Try again later",
        NOT_ADMITTED,
      ),
    );
  }
}

function remoteBatches(attachment: Attachment): BatchLogs {
  return routedBatches(
    async (method, request) => {
      if (method === 'append' && !attachment.isEnded && attachment.out.session.isFull)
        throw new BrokerError('unavailable', "The link to the leader of the log's partition is overloaded");
      return ask(attachment, CALLS.batches, [method, request]);
    },
    async ({ signal, ...request }) => {
      await untilAborted(attachment, signal, () => ask(attachment, CALLS.batches, ['wait', request]));
    },
  );
}

function remoteLocks(attachment: Attachment): GroupLocks {
  const call = <T>(request: LockCall): Promise<T> => ask(attachment, CALLS.groupLocks, request) as Promise<T>;
  return {
    acquire(request) {
      const start = (): Promise<AcquiredLock | undefined> =>
        call(['acquire', sentFields(ACQUIRE_REQUEST, request)]);
      // If the release fails, the attachment has ended, and the lock with it.
      return untilAborted(
        attachment,
        request.signal,
        start,
        (lock) => lock && call(['release', plainLock(lock)]),
      );
    },
    renew: (lock, lockMs) => call(['renew', plainLock(lock), lockMs]),
    release: (lock) => call(['release', plainLock(lock)]),
    stateOf: (lock) => call(['stateOf', plainLock(lock)]),
    list: (request) => call(['list', sentFields(GROUP_LIST_REQUEST, request)]),
  };
}
