import { sharedError } from '../../../base/shared-error.ts';
import type { Slice } from '../../../base/slices.ts';
import { AmqpChannel } from '../channel/amqp-channel.ts';
import { type Command, CommandQueue } from '../channel/command-queue.ts';
import { catchUpFor, isInOrder, operationOf, runSettled } from '../channel/dispatch.ts';
import type { ChannelHost } from '../channel/host.ts';
import { deleteUnused } from '../channel/consuming/auto-delete.ts';
import { replyErrorOf, unansweredRefusalOf } from '../errors.ts';
import type { OversizeContent, PublishMethod } from '../wire/command-reader.ts';
import { type Method, type MethodName, shapeOf } from '../wire/methods.ts';
import { ReplyError } from '../wire/reply.ts';
import type { IncomingPublish, Publisher } from '../publishing/publisher.ts';
import { mayWaitForRoom, waitsForRoom } from '../publishing/wait-for-room.ts';
import { reportRefusedPublish, type RefusalHost } from '../tracing/refused-publishes.ts';
import { describeTooLarge } from '../publishing/too-large.ts';
import { awaitCleanUp } from '../channel/remote-queue.ts';
import type { RecordedPublish } from '../../../transport/publishes/publish-ledger.ts';
import { reportError } from './failures.ts';

export interface ChannelsHost extends ChannelHost, RefusalHost {
  readonly publisher: Publisher;
  readonly channelMax: number;
  /** That of the connection's input, so that no later frame is read while commands wait for time. */
  readonly slice?: Slice | undefined;
  /** Closes the connection. `culprit` is the method that caused the error. */
  closeConnection(error: ReplyError, culprit: MethodName | undefined): void;
  /**
   * Passes the pending publishes and settlements to the broker after commands ran outside a socket
   * read.
   */
  endOfTick(): void;
  /** Called when `waitingBytes` has changed. */
  updateReading(): void;
}

const AFTER_ERROR = sharedError(
  new ReplyError(406, 'the channel had been closed because of an earlier error'),
);

interface OpenChannel {
  readonly channel: AmqpChannel;
  readonly queue: CommandQueue;
}

/**
 * The open channels of one connection. A channel's commands run in order, and a slow command delays
 * only its own channel. An error closes the channel or the connection, depending on its reply code.
 */
export class Channels {
  readonly #host: ChannelsHost;
  readonly #open = new Map<number, OpenChannel>();
  /**
   * Channels that the broker closed and whose close-ok has not arrived. Other frames on them are
   * ignored.
   */
  readonly #closing = new Set<number>();
  /** For each command queue with a running command, a promise for the end of that command. */
  readonly #slow = new Map<CommandQueue, Promise<void>>();
  /** The channels in `#open` that wait for the check of their user's limit. */
  #unadmitted = 0;

  constructor(host: ChannelsHost) {
    this.#host = host;
  }

  get count(): number {
    return Math.max(this.#open.size - this.#unadmitted, 0);
  }

  all(): readonly AmqpChannel[] {
    return [...this.#open.values()].map(({ channel }) => channel);
  }

  /** Bytes of commands that wait behind slow ones. */
  get waitingBytes(): number {
    let bytes = 0;
    for (const queue of this.#slow.keys()) bytes += queue.bytes;
    return bytes;
  }

  onMethod(number: number, method: Method): void {
    if (this.#closing.has(number)) {
      this.#onMethodWhileClosing(number, method);
      return;
    }
    const open = this.#open.get(number);
    if (method.name === 'channel.open') {
      if (open !== undefined) throw new ReplyError(504, "second 'channel.open' seen");
      const { identity, limits, reports } = this.#host;
      const counted = limits.limitsChannels(identity.user) ? reports?.refresh() : undefined;
      if (counted === undefined) this.open(number);
      else this.#openAfter(number, counted);
    } else if (open === undefined) {
      throw new ReplyError(504, "expected 'channel.open'");
    } else {
      this.#take(open, { kind: 'method', method });
    }
  }

  onPublish(number: number, publish: PublishMethod, properties: Buffer, body: Buffer): void {
    const open = this.#forContent(number);
    const command: Command = { kind: 'publish', publish, properties, body };
    if (open === undefined) this.#report(command, AFTER_ERROR);
    else this.#take(open, command);
  }

  onOversize(number: number, publish: PublishMethod, { size, properties, beginning }: OversizeContent): void {
    const open = this.#forContent(number);
    if (open !== undefined)
      this.#take(open, { kind: 'oversize', publish, size, properties, body: beginning });
  }

  /** Ends every channel, requeues unacknowledged messages, and deletes exclusive and unused auto-delete queues. */
  async endAll(): Promise<void> {
    const all = [...this.#open.values()];
    this.#open.clear();
    this.#closing.clear();
    const left = all.flatMap(({ channel, queue }) => {
      queue.clear();
      return channel.end();
    });
    this.#host.flushSettlements();
    await Promise.all([
      awaitCleanUp(this.#host, deleteUnused(this.#host, left, this.#host.connectionId)),
      ...all.flatMap(({ channel }) => channel.publishesDone() ?? []),
      ...this.#slow.values(),
    ]);
    await awaitCleanUp(
      this.#host,
      this.#host.settlementsDone(() => true),
    );
  }

  /** Resolves when no command is running any more, and the publishes up to then have their outcomes. */
  async finished(): Promise<void> {
    while (this.#slow.size > 0) await Promise.all(this.#slow.values());
    await this.publishesDone();
    for (const { channel } of this.#open.values()) channel.ledger.endWaits();
  }

  /** Whether a client will never learn what became of a publish on this channel. */
  isUnanswered(number: number): boolean {
    const channel = this.#open.get(number)?.channel;
    return channel !== undefined && (channel.confirms ?? channel.transaction) === undefined;
  }

  /** Resolves when every publish so far has its outcome. */
  async publishesDone(): Promise<void> {
    await Promise.all(
      [...this.#open.values()].map(({ channel }) => channel.publishesDone() ?? Promise.resolve()),
    );
  }

  /** Closes a channel because of an error that no command of the client caused. */
  refuse(channel: AmqpChannel, error: ReplyError): void {
    const open = this.#open.get(channel.number);
    if (open?.channel === channel) this.#refuse(open, error, undefined);
  }

  /** Opens a channel whose number is not in use. Throws 530 at a limit on channels. */
  open(number: number): AmqpChannel {
    const { identity, limits, vhost } = this.#host;
    this.#requireChannelMax();
    limits.requireChannel(identity.user);
    const open = this.#add(number);
    if (vhost.opening !== undefined) this.#wait(open, vhost.opening, 'channel.open');
    this.#admit(number);
    return open.channel;
  }

  /** Checks the user's limit once the other nodes' channels are counted. The channel's commands wait until then. */
  #openAfter(number: number, counted: Promise<unknown>): void {
    const { identity, limits, vhost } = this.#host;
    this.#requireChannelMax();
    const open = this.#add(number);
    this.#unadmitted++;
    const checked = counted.then(() => {
      try {
        limits.requireChannel(identity.user);
      } finally {
        this.#unadmitted--;
      }
      if (!open.channel.closed) this.#admit(number);
      return vhost.opening;
    });
    this.#wait(open, checked, 'channel.open');
  }

  #requireChannelMax(): void {
    const { channelMax } = this.#host;
    if (this.#open.size >= channelMax) {
      throw new ReplyError(
        530,
        `number of channels opened (${this.#open.size}) has reached the negotiated channel_max (${channelMax})`,
        {
          culprit: { classId: 0, methodId: 0 },
          setting: channelMax === this.#host.config.channelMax ? 'CONNECTORS_AMQP_CHANNEL_MAX' : undefined,
        },
      );
    }
  }

  #add(number: number): OpenChannel {
    const open = { channel: new AmqpChannel(number, this.#host), queue: new CommandQueue() };
    this.#open.set(number, open);
    return open;
  }

  #admit(number: number): void {
    this.#host.vhost.churn.channels++;
    this.#host.traffic.channels++;
    this.#host.reports?.sendSoon();
    this.#host.writer.method(number, 'channel.open-ok', { reserved1: Buffer.alloc(0) });
  }

  #onMethodWhileClosing(number: number, method: Method): void {
    if (method.name === 'channel.close-ok') {
      this.#closing.delete(number);
    } else if (method.name === 'channel.close') {
      // Both sides closed at once: answer, and still wait for the answer to ours.
      this.#host.writer.method(number, 'channel.close-ok', {});
    }
  }

  /**
   * Returns the channel for a publish, or undefined if that channel is closing and the publish must
   * be ignored.
   */
  #forContent(number: number): OpenChannel | undefined {
    const open = this.#open.get(number);
    if (open === undefined && !this.#closing.has(number))
      throw new ReplyError(504, "expected 'channel.open'");
    return open;
  }

  #take(open: OpenChannel, command: Command): void {
    if (open.queue.busy || open.queue.length > 0) {
      open.queue.push(command);
      this.#host.updateReading();
      return;
    }
    this.#carryOut(open, command);
  }

  #carryOut(open: OpenChannel, command: Command): void {
    const name = nameOf(command);
    try {
      const running = this.#run(open, command);
      if (running !== undefined) this.#wait(open, running, name);
    } catch (caught) {
      this.#report(command, caught);
      this.#refuse(open, caught, name);
    }
  }

  /** Reports a command that was refused, if it is a publish. */
  #report(command: Command, caught: unknown): void {
    if (command.kind === 'method') return;
    const { publish, properties, body } = command;
    const bodyBytes = command.kind === 'oversize' ? command.size : undefined;
    reportRefusedPublish(this.#host, { route: publish.args, properties, body, bodyBytes }, caught);
  }

  #run(open: OpenChannel, command: Command): Promise<void> | undefined {
    const { channel } = open;
    const behind = catchUpFor(channel, nameOf(command));
    if (behind !== undefined)
      return behind.then(() => (channel.closed ? undefined : this.#run(open, command)));
    if (command.kind === 'method') return this.#runMethod(open, command.method);
    return channel.ledger.receive(channel.confirms !== undefined, unansweredRefusalOf, (recorded) =>
      this.#publish(channel, recorded, command),
    );
  }

  #publish(
    channel: AmqpChannel,
    recorded: RecordedPublish,
    command: Exclude<Command, { kind: 'method' }>,
  ): Promise<void> | undefined {
    const { replies, vhost, strict, config } = this.#host;
    if (command.kind === 'oversize') {
      throw new ReplyError(406, describeTooLarge(strict, command.size, config.maxMessageSize), {
        setting: 'CONNECTORS_AMQP_MAX_MESSAGE_SIZE',
      });
    }
    // A mandatory reply is returned if its requester is gone, which only the requester's node knows.
    const { mandatory, routingKey } = command.publish.args;
    const asking = mandatory ? replies.verify(vhost, routingKey) : undefined;
    if (asking === undefined) this.#publishOrWait(channel, recorded, command);
    return asking?.then(() => this.#publishOrWait(channel, recorded, command));
  }

  #publishOrWait(channel: AmqpChannel, recorded: RecordedPublish, message: IncomingPublish): void {
    if (!mayWaitForRoom(channel) || !this.#waitsForRoom(channel, recorded, message))
      this.#host.publisher.publish(channel, recorded, message);
  }

  #waitsForRoom(channel: AmqpChannel, recorded: RecordedPublish, message: IncomingPublish): boolean {
    const { publisher } = this.#host;
    return waitsForRoom(publisher, { channel, recorded, message }, (kept) => {
      try {
        publisher.publish(channel, recorded, kept);
      } catch (caught) {
        recorded.refuse(unansweredRefusalOf(caught));
        this.#report({ kind: 'publish', ...kept }, caught);
        const open = this.#open.get(channel.number);
        if (open?.channel === channel) this.#refuse(open, caught, 'basic.publish');
      }
    });
  }

  #runMethod(open: OpenChannel, method: Method): Promise<void> | undefined {
    const { channel } = open;
    if (method.name === 'channel.close') return this.#onClose(open);
    const operation = operationOf(method);
    if (operation === undefined) throw new ReplyError(503, 'unimplemented method');
    if (!isInOrder(operation, channel, method))
      return operation.run(channel, method.args as never) ?? undefined;
    this.#host.publisher.batches.flush();
    this.#host.flushSettlements();
    const done = channel.publishesDone();
    if (done === undefined) return runSettled(operation, channel, method);
    return done.then(() => (channel.closed ? undefined : runSettled(operation, channel, method)));
  }

  async #onClose(open: OpenChannel): Promise<void> {
    const { channel, queue } = open;
    this.#host.publisher.batches.flush();
    this.#open.delete(channel.number);
    queue.clear();
    const left = channel.end();
    this.#host.flushSettlements();
    await Promise.all([awaitCleanUp(this.#host, deleteUnused(this.#host, left)), channel.publishesDone()]);
    const settled = this.#host.settlementsDone(({ owner = channel }) => owner === channel);
    await awaitCleanUp(this.#host, settled);
    this.#host.writer.method(channel.number, 'channel.close-ok', {});
    this.#host.flushSoon();
  }

  /** Waits for an asynchronous command, then runs the commands queued behind it. */
  #wait(open: OpenChannel, running: Promise<void>, name: MethodName): void {
    open.queue.busy = true;
    const ended = running
      .catch((caught: unknown) => this.#refuse(open, caught, name))
      .then(() => {
        open.queue.busy = false;
        this.#slow.delete(open.queue);
        this.#runQueued(open, name);
        this.#host.updateReading();
        this.#host.endOfTick();
      })
      .catch((caught: unknown) => this.#host.closeConnection(replyErrorOf(caught), name));
    this.#slow.set(open.queue, ended);
  }

  #runQueued(open: OpenChannel, after: MethodName): void {
    const { queue } = open;
    const { slice } = this.#host;
    while (!queue.busy && queue.length > 0) {
      if (slice?.isSpent() === true) this.#wait(open, slice.next(), after);
      else this.#carryOut(open, queue.next() as Command);
    }
  }

  #refuse(open: OpenChannel, caught: unknown, culprit: MethodName | undefined): void {
    const error = replyErrorOf(caught);
    const { channel, queue } = open;
    if (error.hard) {
      this.#host.closeConnection(error, culprit);
      return;
    }
    if (channel.closed) return;
    if (error.setting !== undefined) this.#host.logRefusal?.(error.setting, error.message);
    reportError(this.#host.memory, this.#host, error, culprit);
    this.#open.delete(channel.number);
    this.#closing.add(channel.number);
    for (const command of queue.clear()) this.#report(command, AFTER_ERROR);
    const left = channel.end();
    const { classId, methodId } = culprit === undefined ? { classId: 0, methodId: 0 } : shapeOf(culprit);
    this.#host.writer.method(channel.number, 'channel.close', {
      replyCode: error.code,
      replyText: error.replyText,
      failedClassId: classId,
      failedMethodId: methodId,
    });
    this.#host.flushSettlements();
    this.#host.flushSoon();
    deleteUnused(this.#host, left).catch((failed: unknown) =>
      this.#host.closeConnection(replyErrorOf(failed), culprit),
    );
  }
}

function nameOf(command: Command): MethodName {
  return command.kind === 'method' ? command.method.name : 'basic.publish';
}
