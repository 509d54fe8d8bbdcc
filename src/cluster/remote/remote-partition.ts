import type { ByteReader, ByteWriter } from '../../base/bytes.js';
import type { BatchLogs } from '../../core/batch-types.js';
import type { BrowsePage, BrowseRequest, TakeOutcome, TakeRequest } from '../../core/browse-types.js';
import type { ChannelName } from '../../core/channel-name.js';
import type { Commit, CommitResult, ParkedRequest } from '../../core/commit-types.js';
import { BrokerError } from '../../core/errors.js';
import type { GroupLocks } from '../../core/lock-types.js';
import type {
  AppendResult,
  LogEvent,
  LogReadRequest,
  LogSubscription,
  SubscribeRequest,
} from '../../core/log-types.js';
import type { OutgoingMessage } from '../../core/message.js';
import { COMMITS } from '../../core/ports/store-features.js';
import type {
  Consumer,
  ConsumeRequest,
  Delivery,
  PeekedMessage,
  PeekOptions,
  PurgeResult,
  PurgeScope,
  ReceiveRequest,
  SendOptions,
  SendOutcome,
  SendResult,
  SettleRequest,
  SettleResult,
} from '../../core/queue-types.js';
import { announces, upgradeAdvice, type NodeFeature } from '../features.js';
import { NotHere, type ChannelStats, type Partition } from '../partitions/partition.js';
import { readAppended, readEvents, readOutcomes, readPeeked, readSettled } from './answer-codec.js';
import { Attachment, type AnswerReader, type AttachParts } from './attachment.js';
import { remoteBatches } from './batch-calls.js';
import { askBrowse, askTake } from './browse-calls.js';
import { askParked, writeCommit } from './commit-calls.js';
import { PARTITION_LIMITS } from './limits.js';
import { remoteLocks } from './lock-calls.js';
import { writeMessages } from './outgoing-codec.js';
import { Ask } from './protocol.js';
import { writeProvenance } from './provenance-codec.js';
import { receive, RemoteConsumer, RemoteSubscription } from './remote-readers.js';
import { writeSendOptions, writeSettle } from './request-codec.js';
import { readValue, writeValue, type NamesOut } from './values.js';
import type { Inspection, InspectRequest } from '../../core/waiting-types.js';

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
  return new RemotePartition(attachment);
}

const NO_OPTIONS: SendOptions = {};

function selectorRefusal(): BrokerError {
  return new BrokerError('precondition', 'A selector cannot be applied to a queue that another node leads');
}

class RemotePartition implements Partition {
  readonly ended: Promise<void>;
  readonly batches: BatchLogs;
  readonly groupLocks: GroupLocks;
  readonly #attachment: Attachment;

  constructor(attachment: Attachment) {
    this.#attachment = attachment;
    this.ended = attachment.ended.promise;
    this.batches = remoteBatches(attachment);
    this.groupLocks = remoteLocks(attachment, (call) => this.#ifAnnounced(COMMITS, call));
  }

  send(messages: readonly OutgoingMessage[], options = NO_OPTIONS): Promise<readonly SendOutcome[]> {
    const write = (w: ByteWriter, names: NamesOut): void => {
      writeMessages(w, names, messages);
      writeSendOptions(w, names, options);
      writeProvenance(
        w,
        options.append === undefined ? messages : [...messages, ...options.append],
        options.transfer,
      );
    };
    return this.#store(Ask.send, write, readOutcomes);
  }

  receive(request: ReceiveRequest): Promise<readonly Delivery[]> {
    if (request.selector !== undefined) return Promise.reject(selectorRefusal());
    return receive(this.#attachment, request);
  }

  consume(request: ConsumeRequest): Consumer {
    if (request.selector !== undefined) throw selectorRefusal();
    return new RemoteConsumer(this.#attachment, request);
  }

  settle(request: SettleRequest): Promise<SettleResult> {
    return this.#attachment.call(Ask.settle, (w, names) => writeSettle(w, names, request), readSettled);
  }

  async commit(commit: Commit): Promise<CommitResult> {
    const write = (w: ByteWriter, names: NamesOut): void => writeCommit(w, names, commit);
    const sent = await this.#ifAnnounced(COMMITS, () => this.#store(Ask.commit, write, readOutcomes));
    return { sent: sent as SendResult[] };
  }

  receiveParked(request: ParkedRequest): Promise<readonly Delivery[]> {
    return this.#ifAnnounced(COMMITS, () => askParked(this.#attachment, request));
  }

  peek(channel: ChannelName, max: number, options: PeekOptions = {}): Promise<readonly PeekedMessage[]> {
    return this.#ask(Ask.peek, [channel, max, options], readPeeked);
  }

  browse(request: BrowseRequest): Promise<BrowsePage> {
    return askBrowse(this.#attachment, request);
  }

  inspect(request: InspectRequest): Promise<Inspection> {
    return this.#ifAnnounced('inspect', () =>
      this.#ask(Ask.inspect, request, (r) => readValue(r) as Inspection),
    );
  }

  take(request: TakeRequest): Promise<readonly TakeOutcome[]> {
    return askTake(this.#attachment, request);
  }

  purge(channel: ChannelName, { ready, delayed, inFlight, client }: PurgeScope): Promise<PurgeResult> {
    return this.#ask(
      Ask.purge,
      [channel, { ready, delayed, inFlight, client }],
      (r) => readValue(r) as PurgeResult,
    );
  }

  append(
    events: readonly OutgoingMessage[],
    options?: { readonly createMissing?: boolean },
  ): Promise<readonly AppendResult[]> {
    const write = (w: ByteWriter, names: NamesOut): void => {
      writeMessages(w, names, events);
      w.u8(options?.createMissing === true ? 1 : 0);
      writeProvenance(w, events);
    };
    return this.#store(Ask.append, write, readAppended);
  }

  subscribe(request: SubscribeRequest): LogSubscription {
    return new RemoteSubscription(this.#attachment, request);
  }

  readLog(request: LogReadRequest): Promise<readonly LogEvent[]> {
    const { channel, fromSequence, max, maxBytes, consumer, connection } = request;
    const bounded = Math.min(maxBytes ?? Infinity, PARTITION_LIMITS.answerBytesMax);
    return this.#ask(
      Ask.readLog,
      { channel, fromSequence, max, maxBytes: bounded, consumer, connection },
      readEvents,
    );
  }

  stats(channels: readonly ChannelName[]): Promise<ChannelStats> {
    return this.#ask(Ask.stats, channels, (r: ByteReader) => readValue(r) as ChannelStats);
  }

  acceptOutboxMessages(batch: Uint8Array): Promise<void> {
    return this.#store(
      Ask.acceptOutboxMessages,
      (w) => w.block(batch),
      () => undefined,
    );
  }

  /** A node closes the whole link when it gets a call kind that it does not know. */
  #ifAnnounced<T>(feature: NodeFeature | typeof COMMITS, call: () => Promise<T>): Promise<T> {
    const { member } = this.#attachment;
    if (announces(member, feature)) return call();
    return Promise.reject(new BrokerError('precondition', upgradeAdvice(member)));
  }

  #ask<T>(kind: number, request: unknown, read: AnswerReader<T>): Promise<T> {
    return this.#attachment.call(kind, (w) => writeValue(w, request), read);
  }

  #store<T>(
    kind: number,
    write: (w: ByteWriter, names: NamesOut) => void,
    read: AnswerReader<T>,
  ): Promise<T> {
    const attachment = this.#attachment;
    if (attachment.isEnded || !attachment.out.session.isFull) return attachment.call(kind, write, read);
    return Promise.reject(
      new BrokerError(
        'unavailable',
        "The link to the leader of the channel's partition is overloaded. Try again later",
      ),
    );
  }
}
