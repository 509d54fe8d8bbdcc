import type { ChannelName } from '../../../core/channel-name.ts';
import type { Faults } from '../../../core/faults/faults.ts';
import type { InjectedFault } from '../../../core/ports/faults.ts';
import { channelOf } from '../mapping/queue-channel.ts';
import type { AmqpChannel } from '../channel/amqp-channel.ts';
import { replyErrorOf } from '../errors.ts';
import { publishedContent } from '../mapping/event-view.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import { decodeProperties } from '../wire/properties.ts';
import { Publisher, type IncomingPublish, type PublisherHost, type Taken } from './publisher.ts';
import type { FaultSubject } from '../../../core/faults/fault-reports.ts';
import type { Commit } from '../channel/transaction.ts';
import type { RecordedPublish } from '../../../transport/publishes/publish-ledger.ts';

/** The publisher of a connection when the test API is on. A fault applies to a publish by its exchange or by any queue that it reaches. */
export class FaultyPublisher extends Publisher {
  readonly #host: PublisherHost;
  readonly #faults: Faults;
  /** A response was lost, so the connection is about to close. What the client publishes meanwhile is neither stored nor confirmed. */
  #isCut = false;
  /** A `lose-response` that applied to a publish in a transaction. The commit gets no answer. */
  #lostCommit: InjectedFault | undefined;
  /** Of a `slow` that applied to a publish in a transaction. The commit is answered after it. */
  #slowCommit: Promise<void> | undefined;

  constructor(host: PublisherHost, faults: Faults) {
    super(host);
    this.#host = host;
    this.#faults = faults;
  }

  protected override take(channel: AmqpChannel, recorded: RecordedPublish, message: IncomingPublish): Taken {
    if (this.#isCut && channel.transaction === undefined) {
      recorded.refuse({ cause: 'injected-fault', isAnswered: false });
      return 'refused';
    }
    if (!this.#faults.isActive) return super.take(channel, recorded, message);
    const { publish, properties, body } = message;
    const { calls } = this.#faults;
    const exchange = this.#exchangeOf(publish);
    const queues = this.router.route(publish, this.router.read(properties)).map((queue) => queue.channel);
    const { messageId } = decodeProperties(properties);
    const subjects = (exchange === undefined ? queues : [exchange, ...queues]).map((resource) => ({
      resource,
      messageId,
      content: () => publishedContent(body, properties, () => publish.args),
    }));
    const fault = calls.choose({ operation: 'send', subjects });
    if (fault === undefined) {
      this.#slowDown(channel, subjects);
      return super.take(channel, recorded, message);
    }
    if (fault.faultKind !== 'lose-response')
      return this.#refuse(channel, recorded, calls.report(fault, subjects));
    if (queues.length === 0) calls.report(fault, subjects);
    // The body object identifies this publish, so it must not be one that publishes share.
    const ownBody = body.subarray();
    this.#faults.reportWhenStored(ownBody, fault);
    // Confirms leave in order. A number that never gets an outcome holds back this confirm and all later ones.
    channel.confirms?.take();
    try {
      return super.take(channel, recorded, { publish, properties, body: ownBody });
    } finally {
      this.#loseResponse(channel, fault);
    }
  }

  override async commit(transaction: Commit): Promise<boolean> {
    const fault = this.#lostCommit;
    const { acks } = transaction;
    let stored = false;
    const commit = async (): Promise<void> => {
      stored = await super.commit(transaction);
    };
    if (acks.length === 0 || !this.#faults.isActive) await commit();
    else
      await this.#faults.calls
        .acknowledge(acks, commit)
        .catch((caught: unknown) => this.#host.onFailure(caught));
    if (fault !== undefined) this.#host.onFailure(fault);
    if (this.#slowCommit !== undefined) await this.#slowCommit;
    return stored;
  }

  #slowDown(channel: AmqpChannel, subjects: readonly FaultSubject[]): void {
    const { confirms, transaction, isConfirmIgnored } = channel;
    const isUnanswered = transaction === undefined && (confirms === undefined || isConfirmIgnored);
    const held = this.#faults.calls.slow({ operation: 'send', subjects, isUnanswered });
    if (held === undefined) return;
    if (confirms === undefined) {
      this.#slowCommit = held;
      return;
    }
    const release = confirms.holdNext();
    void held.then(() => {
      if (channel.closed) return;
      release();
      this.#host.flushSoon();
    });
  }

  /** A basic.nack carries no error, and cannot reach every client. Only closing the channel or connection tells it then. */
  #refuse(
    { confirms, isConfirmIgnored }: AmqpChannel,
    recorded: RecordedPublish,
    fault: InjectedFault,
  ): 'refused' {
    const isNack = fault.faultKind === 'error' && fault.errorName === undefined;
    if (!isNack || confirms === undefined || isConfirmIgnored) throw replyErrorOf(fault);
    // AMQP 1.0 takes a nack for a publish without an outcome as an invalid message, so the outcome comes first.
    recorded.refuse({ cause: 'injected-fault', isAnswered: recorded.expectsAnswer });
    confirms.resolve(confirms.take(), false);
    this.#host.flushSoon();
    return 'refused';
  }

  #loseResponse(channel: AmqpChannel, fault: InjectedFault): void {
    if (channel.transaction !== undefined) {
      this.#lostCommit = fault;
      return;
    }
    this.#isCut = true;
    // The publish is among the channel's pending ones only after `take` has returned.
    void Promise.resolve()
      .then(() => channel.publishesDone())
      .then(() => this.#host.onFailure(fault));
  }

  #exchangeOf({ args }: PublishMethod): ChannelName | undefined {
    const { topology, vhost } = this.#host;
    return args.exchange === '' ? undefined : channelOf(topology.mapping, vhost.name, args.exchange);
  }
}
