import { realTime, type Timer } from '../../../base/clock.ts';
import type { Slice } from '../../../base/slices.ts';
import { linkHolder, type Holder } from '../../../base/memory/holder.ts';
import { logRefusal } from '../../../base/refusal-log.ts';
import type { Faults } from '../../../core/faults/faults.ts';
import type { AmqpChannel } from '../channel/amqp-channel.ts';
import type { ClientWriter } from '../channel/client-writer.ts';
import type { Consumer } from '../channel/consuming/consumer.ts';
import type { ClientCapabilities, DeliveredToken, SettledToken, Settling } from '../channel/host.ts';
import { HeldBytes, type Commit } from '../channel/transaction.ts';
import { AMQP_LIMITS } from '../config.ts';
import { isTransient, replyErrorOf } from '../errors.ts';
import type { FieldTable } from '../wire/field-table.ts';
import type { MethodName } from '../wire/methods.ts';
import type { ReplyError } from '../wire/reply.ts';
import { type ChannelsHost, Channels } from './channels.ts';
import type { ConnectionContext } from './context.ts';
import type { HandshakeResult } from './handshake.ts';
import type { Outbound } from './outbound.ts';
import { type PublisherHost, Publisher } from '../publishing/publisher.ts';
import { Settlements } from './settlements.ts';
import { FaultyPublisher } from '../publishing/faulty-publisher.ts';
import type { ConsumerConnection } from '../../../core/ports/observer.ts';
import { connectionId } from '../../../transport/net/client-connection.ts';
import { describeConnection, type ClientTexts } from '../../../transport/net/consumer-connection.ts';
import type { Quota } from '../../kit/quotas/quota.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import type { PauseReason } from '../../../transport/net/connection-input.ts';
import { SessionBase } from './session-base.ts';
import { fieldToJson } from '../mapping/json-headers.ts';
import type { PublishLedger, Removal } from '../../../transport/publishes/publish-ledger.ts';
import { requeue } from '../../../core/lease-ends.ts';

/** The connection under an open session. */
export interface SessionLine {
  readonly context: ConnectionContext;
  readonly connectionId: number;
  /** The listener under which the admin API lists the connection. Default: `amqp`. */
  readonly listener?: string;
  readonly isAmqp10?: boolean;
  /** See `ChannelHost.connectionLedger`. */
  readonly ledger: PublishLedger | undefined;
  /** The client's address and port. */
  readonly address: string;
  readonly memory: Holder;
  readonly frameMax: number;
  readonly out: Pick<Outbound, 'bufferedBytes' | 'creditDue' | 'flushSoon'> & {
    readonly writer: ClientWriter;
  };
  readonly slice?: Slice;
  /** Whether the connection itself keeps frames waiting behind a slow one, as STOMP does. */
  readonly hasWaitingFrames?: boolean;
  /**
   * False once the connection is closing. The socket is then read to its end, and no more
   * notifications are sent.
   */
  readonly running: boolean;
  /** Whether its publishes take the place of messages in this broker's queues, so that they pass a resource alarm. */
  readonly isMoving?: (() => boolean) | undefined;
  /** Called when the session's `backPressure` has changed. */
  onBackPressure(reason: PauseReason | undefined): void;
  closeConnection(error: ReplyError, culprit: MethodName | undefined): void;
  onFailure(caught: unknown): void;
}

/**
 * The state of a connection after connection.open: its channels, publishes, settlements and
 * exclusive queues.
 */
export class OpenSession extends SessionBase implements ChannelsHost, PublisherHost {
  readonly faults: Faults | undefined;
  readonly strict: StrictMode;
  readonly capabilities: ClientCapabilities;
  readonly clientProperties: FieldTable;
  readonly mechanism: string;
  readonly channelMax: number;
  readonly connection: ConsumerConnection;
  readonly connectionId: number;
  readonly frameMax: number;
  readonly writer: ClientWriter;
  readonly heldBytes: HeldBytes;
  readonly memory: Holder;
  readonly publisher: Publisher;
  readonly channels: Channels;
  readonly #line: SessionLine;
  readonly #settlements: Settlements;
  readonly #requeuers = new Set<Consumer>();
  /** Why the session has no room for more from its client. */
  backPressure: PauseReason | undefined;
  readonly connectionLedger: PublishLedger | undefined;
  hasEndedDeliveries = false;
  /** A stop is closing the connection. Later acknowledgements must be ignored, because the client's other connections are closing too. */
  isLeaving = false;
  #leaveTimer: Timer | undefined;
  #settledAtLastPoll = 0;
  #ended: Promise<void> | undefined;

  constructor(line: SessionLine, session: HandshakeResult) {
    const { context } = line;
    super(context, session.vhost, session.identity, line.isAmqp10);
    this.#line = line;
    this.connectionLedger = line.ledger;
    this.faults = context.faults;
    this.strict = context.strict;
    this.vhost.churn.connections++;
    this.traffic.connections++;
    this.reports?.sendSoon();
    this.capabilities = session.capabilities;
    this.clientProperties = session.clientProperties;
    this.mechanism = session.mechanism;
    this.channelMax = session.channelMax;
    this.connectionId = line.connectionId;
    const id = connectionId(line.listener ?? 'amqp', line.connectionId, context.placement.node);
    this.connection = describeConnection(id, line.address, clientTextsOf(session.clientProperties));
    this.memory = line.memory;
    line.memory.id = id;
    linkHolder(this.connection, line.memory);
    this.heldBytes = new HeldBytes(line.memory);
    this.frameMax = line.frameMax;
    this.writer = line.out.writer;
    this.#settlements = new Settlements(this, (caught) => line.onFailure(caught));
    this.publisher = this.faults === undefined ? new Publisher(this) : new FaultyPublisher(this, this.faults);
    this.channels = new Channels(this);
  }

  get quota(): Quota | undefined {
    return this.clients.quotas?.of(this.identity.user);
  }

  get slice(): Slice | undefined {
    return this.#line.slice;
  }

  get bufferedBytes(): number {
    return this.#line.out.bufferedBytes;
  }

  get isMoving(): SessionLine['isMoving'] {
    return this.#line.isMoving;
  }

  settle(token: SettledToken, how: Settling): void {
    this.#settlements.add(token, how);
  }

  remove(token: DeliveredToken, how: Removal, ledger: PublishLedger): void {
    if (ledger.isClearAfter(token.publishesBefore)) this.#settlements.add(token, how);
    else this.#removeBehindPublishes(token, how, ledger);
  }

  #removeBehindPublishes(token: DeliveredToken, how: Removal, ledger: PublishLedger): void {
    let hasWaited = false;
    this.whenRemovable(token, how, ledger, () => {
      this.#settlements.add(token, how);
      if (hasWaited) this.#settlements.flushSoon();
    });
    hasWaited = true;
  }

  /**
   * Calls `remove` once the client's earlier publishes have their outcomes, or requeues the message if its copy may have been refused. In
   * AMQP 1.0, a message that was delivered after the last publish does not wait. So such a connection can end the resource alarm that blocks
   * its senders, as in RabbitMQ.
   */
  whenRemovable(token: DeliveredToken, how: Removal, ledger: PublishLedger, remove: () => void): void {
    if (this.#line.isAmqp10 === true && token.publishesBefore === ledger.count) {
      remove();
      return;
    }
    ledger.checkRemoval(how, token, (mustKeep) => {
      if (!mustKeep) {
        remove();
        return;
      }
      this.#settlements.add(token, requeue('recalled'));
      this.#settlements.flushSoon();
    });
  }

  /** See `DrainablePeer`. */
  endDeliveries(): boolean {
    const channels = this.channels.all();
    const hasSettled = this.#settledAtLastPoll !== this.#settlements.settled;
    this.#settledAtLastPoll = this.#settlements.settled;
    if (this.hasEndedDeliveries) return hasSettled || channels.some((one) => one.acknowledgements.size > 0);
    this.hasEndedDeliveries = true;
    for (const { credit } of channels) credit.pauseAll();
    return true;
  }

  /** Sets `isLeaving`. Publishes that find no room in time are refused, which requeues the messages that were acknowledged behind them. */
  leave(): void {
    const { batches } = this.publisher;
    this.isLeaving = true;
    for (const { roomWait } of this.channels.all()) roomWait?.end();
    this.#leaveTimer?.cancel();
    this.#leaveTimer = realTime(this.clock).after(AMQP_LIMITS.blockedLeaveMs, () => {
      if (batches.isBlocked) batches.stop();
    });
  }

  requeuedBy(consumer: Consumer): void {
    this.#requeuers.add(consumer);
  }

  flushSettlements(): void {
    this.#settlements.flush();
    if (this.#requeuers.size === 0) return;
    const consumers = [...this.#requeuers];
    this.#requeuers.clear();
    if (this.bufferedBytes > AMQP_LIMITS.socketBufferBytes) return;
    for (const consumer of consumers) consumer.channel.refillCredit(consumer);
  }

  settlementsDone(where: (token: SettledToken) => boolean): Promise<unknown> | undefined {
    return this.#settlements.done(where);
  }

  async commit(commit: Commit): Promise<boolean> {
    if (!(await this.publisher.commit(commit))) return false;
    this.#settlements.settled += commit.acks.length;
    return true;
  }

  creditDue(consumer: Consumer): void {
    this.#line.out.creditDue(consumer);
  }

  flushSoon(): void {
    this.#line.out.flushSoon();
  }

  /**
   * Passes the pending publishes and settlements to the broker, and schedules a write to the
   * socket.
   */
  endOfTick(): void {
    this.publisher.batches.flush();
    this.flushSettlements();
    this.flushSoon();
  }

  logRefusal(setting: string, reason: string): void {
    logRefusal(this.#line.context, setting, reason);
  }

  closeConnection(error: ReplyError, culprit: MethodName | undefined): void {
    this.#line.closeConnection(error, culprit);
  }

  closeChannel(channel: AmqpChannel, error: ReplyError): void {
    this.channels.refuse(channel, error);
  }

  onBlocked(reason: string | undefined): void {
    if (this.#line.running && this.capabilities.connectionBlocked) {
      if (reason === undefined) this.writer.method(0, 'connection.unblocked', {});
      else this.writer.method(0, 'connection.blocked', { reason: reason.slice(0, 200) });
      this.flushSoon();
    }
    this.updateReading();
  }

  onFailure(caught: unknown): void {
    this.#line.onFailure(caught);
  }

  /**
   * Pauses or resumes reading, depending on whether the broker has room for more from this client.
   */
  updateReading(): void {
    if (!this.#line.running) return;
    const reason = this.#findBackPressure();
    if (reason === this.backPressure) return;
    this.backPressure = reason;
    this.#line.onBackPressure(reason);
  }

  get hasWaitingCommands(): boolean {
    return this.channels.waitingBytes > 0 || this.#line.hasWaitingFrames === true;
  }

  #findBackPressure(): PauseReason | undefined {
    if (this.publisher.batches.isBlocked) return 'resource-alarm';
    if (this.publisher.batches.pendingBytes > this.config.maxPendingBytes) return 'pending-writes';
    return this.channels.waitingBytes > AMQP_LIMITS.waitingCommandBytes ? 'pending-requests' : undefined;
  }

  /**
   * Requeues the connection's unacknowledged messages and deletes its exclusive queues. Repeated
   * calls return the same promise.
   */
  end(): Promise<void> {
    this.#ended ??= this.channels.endAll().catch((caught: unknown) => this.#onEndFailed(caught));
    return this.#ended;
  }

  /**
   * A broker that is shutting down refuses deletions. That is harmless, because a connection's
   * resources exist only in memory.
   */
  #onEndFailed(caught: unknown): void {
    if (isTransient(replyErrorOf(caught))) return;
    this.#line.context.log.warn('Failed to release the resources of a closed AMQP connection', {
      error: caught,
    });
  }

  /** Stops the publisher, and adds the connection's counts to the connector's totals. */
  onSocketClosed(): void {
    this.#leaveTimer?.cancel();
    this.publisher.batches.flush();
    this.publisher.batches.stop();
    this.reports?.sendSoon();
    const { counters } = this.#line.context;
    counters.settled_deliveries_total += this.#settlements.settled;
    counters.published_messages_total += this.publisher.published;
    counters.returned_messages_total += this.publisher.returned;
  }
}

/** The connection's name and the client library, from the properties in connection.start-ok. */
function clientTextsOf(properties: FieldTable): ClientTexts {
  const readProperty = (name: string): string | undefined => {
    const field = properties.get(name);
    const value = field && fieldToJson(field);
    return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
  };
  const library = ['product', 'version', 'platform'].flatMap((name) => readProperty(name) ?? []).join(' ');
  return { name: readProperty('connection_name'), library };
}
