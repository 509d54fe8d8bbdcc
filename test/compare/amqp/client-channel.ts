import type { Method } from '../../../src/connectors/amqp/wire/methods.ts';
import type { Books } from './books/books.ts';
import type { Channel } from './client.ts';
import type { Settlement } from './steps.ts';

const UNKNOWN_TAG = 100_000;

interface Held {
  readonly tag: number;
  readonly body: string | undefined;
  readonly queue: string;
  /** The queue and the consumer. */
  readonly source: string;
  readonly priority: string | undefined;
  /** The number of the step in which it arrived. */
  readonly step: number;
}

export interface Recorder {
  readonly step: number;
  readonly books: Books | undefined;
  record(observer: string, line: string): void;
  /** Notes for the rest of the script that a queue has been in a situation in which the servers are known to differ. */
  note(queue: string, situation: Situation): void;
  /** The step in which the queue was last deleted, or 0. */
  deletedAt(queue: string): number;
}

export type Situation =
  /** Messages of several consumers have left their channel together. */
  | 'mixed close'
  | 'mixed requeue'
  | 'mixed acknowledgement'
  | 'rejection of mixed priorities'
  /** A commit has had settlements of several kinds, or settlements and publishes. */
  | 'mixed commit'
  /** Noted for the channel, not for a queue. */
  | 'refused commit'
  /** A delivery from a queue that was deleted since has been settled. Each has a note of its own. */
  | `stale settlement ${string}`
  | 'shared prefetch'
  | 'shared prefetch exceeded'
  | 'shared prefetch after a consumer'
  | 'shared prefetch after a get or in a transaction';

const tagsOf = (held: readonly Held[]): number[] => held.map(({ tag }) => tag);

/** Notes the situations of deliveries that leave their channels together. */
export function noteRelease(recorder: Recorder, released: readonly Held[], situation: Situation): void {
  for (const { queue, source, step, body } of released) {
    if (step < recorder.deletedAt(queue) && situation !== 'mixed close')
      recorder.note(queue, `stale settlement of ${body}`);
    if (released.some((other) => other.queue === queue && other.source !== source))
      recorder.note(queue, situation);
  }
}

/** What an application keeps for a channel. It reports all that the server sends, in a form that does not depend on the server's choices. */
export class ClientChannel {
  readonly channel: Channel;
  readonly consumers = new Map<string, { readonly queue: string; readonly noAck: boolean }>();
  /** In the order of their tags. */
  held: Held[] = [];
  hasConfirms = false;
  isTransactional = false;
  /** A worker's consumers take turns in any order. */
  isWorker = false;
  acksAtOnce = false;
  readonly #name: string;
  readonly #recorder: Recorder;
  readonly #unconfirmed = new Map<number, string>();
  #settledInTransaction: Held[] = [];
  readonly #kindsInTransaction = new Set<string>();
  #sharedPrefetch = 0;
  #isCountInDoubt = false;
  #published = 0;
  #lastTag = 0;

  constructor(name: string, channel: Channel, recorder: Recorder) {
    this.#name = name;
    this.channel = channel;
    this.#recorder = recorder;
    channel.onEvent = (method, content) => this.#onEvent(method, content);
    channel.onEnd = (isAbrupt) => recorder.books?.ended(channel, isAbrupt);
  }

  get unconfirmed(): number {
    return this.channel.isOpen ? this.#unconfirmed.size : 0;
  }

  notePublish(body: string): void {
    if (this.isTransactional) this.#kindsInTransaction.add('publish');
    if (this.hasConfirms) this.#unconfirmed.set(++this.#published, body);
  }

  record(line: string): void {
    this.#recorder.record(this.#name, line);
  }

  /** Deliveries from different queues arrive in any order, so each queue is an observer of its own. */
  receive(from: { queue: string; noAck: boolean }, tag: number, line: string): void {
    if (tag !== ++this.#lastTag) this.record(`delivery tag ${tag} in place of ${this.#lastTag}`);
    this.#recorder.record(`${this.#name} from ${from.queue}`, line);
    this.#recorder.books?.delivered(this.channel, from, tag, line);
    if (this.acksAtOnce) {
      this.#recorder.books?.settled(this.channel, [tag], 'ack');
      this.channel.send('basic.ack', { deliveryTag: tag, multiple: false });
    } else if (!from.noAck)
      this.held.push({
        tag,
        body: /"(m\d+)"/.exec(line)?.[1],
        queue: from.queue,
        priority: /priority=\d+/.exec(line)?.[0],
        source: `${from.queue} ${this.#name} ${line.split(':')[0]!}`,
        step: this.#recorder.step,
      });
    const isCounted = ({ source }: Held): boolean => !source.endsWith(' get');
    const last = this.held.at(-1);
    if (
      this.#sharedPrefetch > 0 &&
      last?.tag === tag &&
      isCounted(last) &&
      this.held.filter(isCounted).length > this.#sharedPrefetch
    )
      this.#recorder.note(from.queue, 'shared prefetch exceeded');
  }

  /** Acknowledges what it holds, and from now on each delivery. */
  acknowledgeAll(): void {
    this.acksAtOnce = true;
    this.#recorder.books?.settled(this.channel, tagsOf(this.held), 'ack');
    // The tag 0 would also cover a delivery that is on its way, which would then be acknowledged twice.
    const last = this.held.at(-1);
    if (last !== undefined) this.channel.send('basic.ack', { deliveryTag: last.tag, multiple: true });
  }

  settleAll(settlements: readonly Settlement[]): void {
    const before = this.held;
    for (const settlement of settlements) this.#settle(settlement);
    noteRelease(
      this.#recorder,
      before.filter((held) => !this.held.includes(held)),
      'mixed acknowledgement',
    );
  }

  #settle({ how, index, multiple, requeue }: Settlement): void {
    if (this.held.length === 0) return;
    const isMultiple = multiple === true && how !== 'reject';
    const deliveryTag = index < 0 ? UNKNOWN_TAG : this.#choose(index, isMultiple).tag;
    const isSettled = ({ tag }: Held): boolean => tag === deliveryTag || (isMultiple && tag < deliveryTag);
    const settled = this.held.filter(isSettled);
    if (this.isTransactional) this.#settledInTransaction.push(...settled);
    if (this.isTransactional) this.#kindsInTransaction.add(how === 'ack' ? how : `${how} ${String(requeue)}`);
    if (how !== 'ack') noteRelease(this.#recorder, settled, 'mixed requeue');
    for (const { queue, priority } of how === 'ack' || requeue ? [] : settled)
      if (settled.some((other) => other.queue === queue && other.priority !== priority))
        this.#recorder.note(queue, 'rejection of mixed priorities');
    this.held = this.held.filter((held) => !isSettled(held));
    const effect = how === 'ack' ? how : requeue ? 'requeue' : 'reject';
    if (index >= 0) this.#recorder.books?.settled(this.channel, tagsOf(settled), effect);
    const args = { deliveryTag, multiple: isMultiple, requeue: requeue === true };
    this.channel.send(`basic.${how}`, args);
  }

  /** What closing the channel would requeue. */
  get unsettled(): Held[] {
    return this.channel.isOpen ? [...this.held, ...this.#settledInTransaction] : [];
  }

  setSharedPrefetch(count: number): void {
    this.#sharedPrefetch = count;
    if (count === 0) return;
    this.#isCountInDoubt ||=
      this.#settledInTransaction.length > 0 || this.unsettled.some(({ source }) => source.endsWith(' get'));
    for (const { queue } of [...this.consumers.values(), ...this.unsettled])
      this.#recorder.note(queue, 'shared prefetch after a consumer');
  }

  /** Notes the queues whose consumers compete for a prefetch that they share. */
  noteSharing(): void {
    for (const { queue } of this.#sharedPrefetch > 0 ? this.consumers.values() : []) {
      if (this.consumers.size > 1) this.#recorder.note(queue, 'shared prefetch');
      if (this.#isCountInDoubt) this.#recorder.note(queue, 'shared prefetch after a get or in a transaction');
    }
  }

  recover(): void {
    this.#recorder.books?.settled(this.channel, tagsOf(this.held), 'requeue', true);
    noteRelease(this.#recorder, this.held.splice(0), 'mixed requeue');
  }

  endTransaction(isCommitted: boolean): void {
    if (isCommitted) noteRelease(this.#recorder, this.#settledInTransaction, 'mixed requeue');
    else this.held = [...this.held, ...this.#settledInTransaction].sort((a, b) => a.tag - b.tag);
    if (isCommitted && this.#kindsInTransaction.size > 1)
      for (const { queue } of this.#settledInTransaction) this.#recorder.note(queue, 'mixed commit');
    this.#settledInTransaction = [];
    this.#kindsInTransaction.clear();
  }

  /** Chooses the same messages on both servers, however the consumers' deliveries of one step were interleaved. */
  #choose(index: number, isMultiple: boolean): Held {
    const sorted = this.held.toSorted((a, b) => a.step - b.step || a.source.localeCompare(b.source));
    const chosen = sorted[index % sorted.length]!;
    const sameStep = this.held.filter(({ step }) => step === chosen.step);
    return isMultiple && sameStep.some(({ source }) => source !== chosen.source) ? sameStep.at(-1)! : chosen;
  }

  #onEvent({ name, args }: Method, content: string): void {
    if (name === 'basic.deliver') {
      const from = this.consumers.get(args.consumerTag) ?? { queue: 'an unknown consumer', noAck: true };
      const recipient = this.isWorker ? 'worker' : args.consumerTag;
      this.receive(from, args.deliveryTag, `${recipient}:${describeDelivery(args, content)}`);
    } else if (name === 'basic.ack' || name === 'basic.nack') this.#onConfirm(name, args);
    else if (name === 'basic.return')
      this.#recorder.record(
        `${this.#name} returns`,
        `${args.replyCode} ${args.exchange}/${args.routingKey}${content}`,
      );
    else if (name === 'basic.cancel') this.#recorder.record(`consumer ${args.consumerTag}`, 'cancelled');
    else if (name === 'channel.close') {
      noteRelease(this.#recorder, this.unsettled, 'mixed close');
      const reason = `${args.replyCode} [${args.failedClassId}.${args.failedMethodId}]`;
      if (reason === '406 [90.20]') this.#recorder.note(this.#name, 'refused commit');
      this.record(`closed with ${reason}`);
    } else this.record(`unexpected ${name}`);
  }

  /** Confirms may come in any order and any grouping, so each message is an observer. */
  #onConfirm(name: string, { deliveryTag, multiple }: { deliveryTag: number; multiple: boolean }): void {
    if (!this.#unconfirmed.has(deliveryTag)) this.record(`${name} for no open publish`);
    for (const [number, body] of this.#unconfirmed) {
      if (number !== deliveryTag && !(multiple && number < deliveryTag)) continue;
      this.#unconfirmed.delete(number);
      this.#recorder.record(`publish ${body}`, name);
      if (name === 'basic.ack') this.#recorder.books?.confirmed(body);
    }
  }
}

export function describeDelivery(
  { exchange, routingKey, redelivered }: { exchange: string; routingKey: string; redelivered: boolean },
  content: string,
): string {
  return `${content} ${exchange}/${routingKey}${redelivered ? ' redelivered' : ''}`;
}
