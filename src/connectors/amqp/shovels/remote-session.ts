import type { Channel, ChannelModel, ConfirmChannel, Message } from 'amqplib';
import { describeError } from '../../../core/errors.ts';
import type { Clock } from '../../../base/clock.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { readPublishProperties } from '../mapping/publish-properties.ts';
import { SHOVEL_LIMITS } from './limits.ts';
import { keepPropertiesRaw, messageOf, publishRaw } from './raw-properties.ts';
import { connectRemote, type RemoteLogin } from './remote-connection.ts';
import { REFUSED, UNROUTABLE, type ShovelSession, type ShovelMessage, type Subscription } from './session.ts';

interface Unconfirmed {
  readonly message: ShovelMessage;
  isReturned: boolean;
}

const CHANNEL_FLOW = (20 << 16) + 20;
const CHANNEL_FLOW_OK = (20 << 16) + 21;

/** amqplib can encode `channel.flow`, but has no method for it. */
async function sendFlow(channel: ConfirmChannel, active: boolean): Promise<void> {
  const caller = channel as unknown as {
    rpc(method: number, fields: object, answer: number): Promise<unknown>;
  };
  await caller.rpc(CHANNEL_FLOW, { active }, CHANNEL_FLOW_OK);
}

/** A session with another broker, through amqplib. */
export class RemoteSession implements ShovelSession {
  readonly ended: Promise<string>;
  isBlocked = false;
  readonly #clock: Clock;
  readonly #cut = new AbortController();
  readonly #unconfirmed = new Set<Unconfirmed>();
  /** The questions for an exchange's type that are under way, and the answers that said it delays. */
  readonly #delaying = new Map<string, Promise<boolean>>();
  #model!: ChannelModel;
  #channel!: ConfirmChannel;
  #resolveEnded: (reason: string) => void = () => undefined;
  #consumer: Promise<{ readonly consumerTag: string }> | undefined;
  #isEnded = false;
  #closed: Promise<void> | undefined;

  /** `signal` ends the attempt to connect. */
  static async open(login: RemoteLogin, clock: Clock, signal: AbortSignal): Promise<RemoteSession> {
    signal.throwIfAborted();
    const session = new RemoteSession(clock);
    const cut = (): void => session.#cut.abort();
    signal.addEventListener('abort', cut);
    try {
      await session.#connect(login);
      return session;
    } catch (caught) {
      cut();
      throw caught;
    } finally {
      signal.removeEventListener('abort', cut);
    }
  }

  private constructor(clock: Clock) {
    this.#clock = clock;
    this.ended = new Promise((resolve) => (this.#resolveEnded = resolve));
  }

  async #connect(login: RemoteLogin): Promise<void> {
    const fail = (error?: Error): void => this.#end(error?.message ?? 'the connection was closed');
    this.#model = await connectRemote(login, this.#cut.signal);
    this.#model.on('error', fail).on('close', fail);
    this.#model.on('blocked', () => (this.isBlocked = true)).on('unblocked', () => (this.isBlocked = false));
    keepPropertiesRaw(this.#model);
    this.#channel = await this.#model.createConfirmChannel();
    this.#channel.on('error', fail).on('return', (message: Message) => this.#onReturn(messageOf(message)));
    // amqplib fails the open confirms when the channel closes, and that must not look like a refusal.
    this.#channel.prependListener('close', () => (this.#isEnded = true));
  }

  async countReady(queue: string): Promise<number | undefined> {
    try {
      return (await this.#withChannel((channel) => channel.checkQueue(queue))).messageCount;
    } catch (caught) {
      if ((caught as { code?: unknown }).code === 404) return undefined;
      throw caught;
    }
  }

  /** AMQP tells a queue's arguments only in the refusal of a declaration with others. */
  async hasUnwantedExpiry(queue: string, args: Table): Promise<boolean> {
    if ('x-expires' in args) return false;
    return this.#withChannel((channel) => channel.assertQueue(queue, { arguments: args })).then(
      () => false,
      (caught: unknown) => describeError(caught).includes("'x-expires'"),
    );
  }

  async isDrained(queue: string, ownConsumers: number): Promise<boolean> {
    const { messageCount, consumerCount } = await this.#channel.checkQueue(queue);
    return messageCount === 0 && consumerCount === ownConsumers;
  }

  async declare(queue: string, args: Table): Promise<void> {
    await this.#channel.assertQueue(queue, { durable: true, arguments: args });
  }

  async bind(queue: string, exchange: string, key: string): Promise<void> {
    await this.#channel.bindQueue(queue, exchange, key);
  }

  async unbind(queue: string, exchange: string, key: string): Promise<void> {
    await this.#withChannel((channel) => channel.unbindQueue(queue, exchange, key));
  }

  async deleteQueue(queue: string, ifEmpty: boolean): Promise<void> {
    await this.#channel.deleteQueue(queue, { ifEmpty });
  }

  async consume(subscription: Subscription): Promise<void> {
    const { queue, consumerTag, prefetch } = subscription;
    const channel = this.#channel;
    const receive = (message: Message | null): void => {
      if (message === null) this.#end('the broker cancelled the consumer');
      else
        subscription.deliver(messageOf(message), () => {
          if (!this.#isEnded) channel.ack(message);
        });
    };
    const options = { consumerTag, arguments: subscription.arguments };
    await (this.#consumer = channel.prefetch(prefetch).then(() => channel.consume(queue, receive, options)));
  }

  async cancel(): Promise<void> {
    if (this.#consumer !== undefined) await this.#channel.cancel((await this.#consumer).consumerTag);
  }

  /** RabbitMQ closes a connection that sends `channel.flow`. */
  async setFlow(active: boolean): Promise<void> {
    if (this.#isPolymq) await sendFlow(this.#channel, active);
  }

  publish(message: ShovelMessage, done: (refusal: string | undefined) => void): void {
    if (this.#isEnded) return;
    const sent = { message, isReturned: false };
    try {
      publishRaw(this.#channel, message, (error) => {
        this.#unconfirmed.delete(sent);
        if (this.#isEnded) return;
        if (error !== null) done(REFUSED);
        else if (!sent.isReturned) done(undefined);
        else
          this.#isKeptForLater(message).then(
            (isKept) => this.#isEnded || done(isKept ? undefined : UNROUTABLE),
            (caught: unknown) => this.#end(describeError(caught)),
          );
      });
      this.#unconfirmed.add(sent);
    } catch (caught) {
      done(describeError(caught));
    }
  }

  close(): Promise<void> {
    this.#end('the connection was closed');
    return (this.#closed ??= new Promise((resolve) => {
      const finish = (): void => {
        timer.cancel();
        this.#cut.abort();
        resolve();
      };
      const timer = this.#clock.after(SHOVEL_LIMITS.stopStepMs, finish);
      this.#model.once('close', finish);
      // The close of a connection would overtake the acknowledgements in its channel's buffer.
      const closeConnection = (): Promise<void> => this.#model.close();
      this.#channel.close().then(closeConnection, closeConnection).catch(finish);
    }));
  }

  /** A refusal closes its channel, so a request that may be refused has its own. */
  async #withChannel<T>(request: (channel: Channel) => Promise<T>): Promise<T> {
    const channel = await this.#model.createChannel();
    channel.on('error', () => undefined);
    const answer = await request(channel);
    await Promise.race([channel.close(), this.ended]);
    return answer;
  }

  get #isPolymq(): boolean {
    const { platform } = this.#model.connection.serverProperties as { platform?: unknown };
    return String(platform).startsWith('Polymq');
  }

  /** RabbitMQ's delayed exchange returns every message that it stores. Polymq's returns only what it does not store. */
  async #isKeptForLater({ exchange, properties }: ShovelMessage): Promise<boolean> {
    if (exchange === '' || exchange.startsWith('amq.') || this.#isPolymq) return false;
    if ((readPublishProperties(properties).policy?.delayMs ?? 0) === 0) return false;
    const asking = this.#delaying.getOrInsertComputed(exchange, () => this.#mayDelay(exchange));
    if (!(await asking)) this.#delaying.delete(exchange);
    return asking;
  }

  /** AMQP tells an exchange's type only in the refusal of a declaration with another type. True also if the user may not ask. */
  async #mayDelay(exchange: string): Promise<boolean> {
    const channel = await this.#model.createChannel();
    channel.on('error', () => undefined);
    try {
      // The check keeps the declaration from creating an exchange that has just been deleted.
      await channel.checkExchange(exchange);
      await channel.assertExchange(exchange, 'direct');
      await Promise.race([channel.close(), this.ended]);
      return false;
    } catch (caught) {
      return (
        (caught as { code?: unknown }).code === 403 ||
        /current is '+x-delayed-message/.test(describeError(caught))
      );
    }
  }

  #end(reason: string): void {
    this.#isEnded = true;
    this.#resolveEnded(reason);
  }

  /**
   * A return comes before the confirm of its message, but does not say which message that is. Equal messages can stand for each other. If
   * the broker has changed the properties, every message that it could be counts as returned, which may repeat one but loses none.
   */
  #onReturn({ exchange, routingKey, properties, body }: ShovelMessage): void {
    const similar: Unconfirmed[] = [];
    for (const sent of this.#unconfirmed) {
      const { message, isReturned } = sent;
      if (
        isReturned ||
        message.routingKey !== routingKey ||
        message.exchange !== exchange ||
        !message.body.equals(body)
      )
        continue;
      if (message.properties.equals(properties)) return void (sent.isReturned = true);
      similar.push(sent);
    }
    for (const sent of similar) sent.isReturned = true;
  }
}
