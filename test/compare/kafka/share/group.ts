import { setTimeout as sleep } from 'node:timers/promises';
import type { History } from '../../../support/history/history.ts';
import type { Patience } from '../../../support/harness/patience.ts';
import { topicOf, type Context } from '../context.ts';
import type { Producers } from '../producers.ts';
import type { Step, StepOf } from '../steps.ts';
import { ShareBooks } from './books.ts';
import type { GroupParts, ShareConsumer } from './consumer.ts';
import type { DeadLetters } from './dead-letters.ts';
import { sendFlawed } from './flaws.ts';
import { ShareMembers, type Member } from './members.ts';
import { deleteGroup, deleteOffsets, describeOffsets, resetOffset } from './offsets.ts';
import type { Ack } from './sessions.ts';
import { DEAD_LETTERS, LOCK, LOCK_MS_MIN, Settings, WINDOW } from './settings.ts';
import { DEAD_LETTER_TOPIC } from './steps.ts';

const SHORT_LOCK_MS = { fast: LOCK_MS_MIN, slow: 4 * LOCK_MS_MIN };
/** A broker's timer may be late. */
const EXPIRY_FACTOR = 1.2;

export type ShareStep = Extract<Step, { share: string }>;
type MemberStep = Exclude<Extract<ShareStep, { member: string }>, { do: 'shareJoin' }>;

/** Takes the steps of one share group. Those of a member that has not joined do nothing. */
export class ShareGroup {
  readonly #parts: GroupParts;
  readonly #members: ShareMembers;
  readonly #producers: Producers;
  #opening: Promise<void> | undefined;

  constructor(context: Context, name: string, producers: Producers, deadLetters: DeadLetters) {
    const settings = new Settings(context, name);
    this.#parts = { context, name, settings, books: new ShareBooks(context, name, settings, deadLetters) };
    this.#members = new ShareMembers(this.#parts);
    this.#producers = producers;
  }

  async perform(step: ShareStep): Promise<void> {
    const { context, settings } = this.#parts;
    await (this.#opening ??= settings.open());
    switch (step.do) {
      case 'shareConfigure': {
        const isTopic = step.name === DEAD_LETTERS && step.value === DEAD_LETTER_TOPIC;
        return settings.set({ [step.name]: isTopic ? context.full(DEAD_LETTER_TOPIC) : step.value });
      }
      case 'shareJoin':
        return this.#members.join(step.member, step.topics);
      case 'shareReset':
        await resetOffset(this.#parts, step);
        return this.#members.describe();
      case 'shareDeleteOffsets':
        return deleteOffsets(this.#parts, step.topic);
      case 'shareDelete':
        return deleteGroup(this.#parts);
      case 'shareDescribe':
        await this.#members.describe();
        await settings.describe();
        return describeOffsets(this.#parts);
      default: {
        const member = this.#members.all.get(step.member);
        if (member !== undefined) await this.#performAs(member, step);
      }
    }
  }

  async topicChanged(topic: string): Promise<void> {
    if (!this.#parts.context.topics.has(topic)) this.#parts.books.forget(topic);
    await this.#members.settle();
  }

  /** The members release what they hold, and a new one accepts all that is left. */
  async drain(patience: Patience): Promise<History> {
    const { books } = this.#parts;
    const from = books.partitions;
    if (from.length === 0) return books.history;
    await Promise.all([...this.#members.all.values()].map(({ consumer }) => consumer.close()));
    await this.#members.join('drain', [...new Set(from.map(topicOf))]);
    const { consumer } = this.#members.all.get('drain')!;
    for (let goesOn = true; goesOn;) {
      await consumer.poll({ from });
      const acks = this.#acksOf(consumer, ['accept']);
      await consumer.acknowledge(acks);
      const hasMoved =
        acks.length > 0 && books.heldBy('drain').length === 0 && books.history.violations.length === 0;
      goesOn = hasMoved || (!patience.isOver && from.some((at) => books.available(at).length > 0));
    }
    books.close();
    return books.history;
  }

  async close(): Promise<void> {
    for (const member of this.#members.all.values())
      await this.#members.heartbeat(member, { memberEpoch: -1 });
    await deleteGroup(this.#parts);
    await this.#parts.settings.close();
  }

  async #performAs(member: Member, step: MemberStep): Promise<void> {
    const { consumer } = member;
    const subscribed = this.#members.partitionsOf(member);
    const from = 'from' in step ? step.from.filter((at) => subscribed.includes(at)) : [];
    if ('at' in step && !subscribed.includes(step.at)) return;
    switch (step.do) {
      case 'shareLeave':
        return this.#members.leave(member, step.how);
      case 'shareClose':
        return consumer.close(step.how);
      case 'sharePoll':
        return consumer.poll({ ...step, from });
      case 'shareExpire':
        return this.#expire(consumer, { ...step, from });
      case 'shareWait':
        return this.#wait(consumer, step.at);
      case 'shareAck':
        return this.#acknowledge(consumer, step);
      case 'shareAckAny': {
        const { context, books, settings } = this.#parts;
        const record = books.received(step.at).at(-1 - step.back);
        // Kafka knows the partition only after a fetch.
        await consumer.poll({ from: [step.at], take: 1 });
        if (record?.isFinished && context.books.hasUnreadable(step.at, settings.isCommitted))
          context.note(`facts of ${step.at}`, 'finished, behind undeliverable records');
        return consumer.acknowledge(record ? [{ at: step.at, offset: record.offset, type: step.type }] : []);
      }
      case 'shareFlaw': {
        const session = await consumer.sessionFor(step.at);
        return sendFlawed(step.flaw, {
          group: this.#parts,
          members: this.#members,
          member,
          session,
          at: step.at,
        });
      }
    }
  }

  #acksOf(consumer: ShareConsumer, types: StepOf<'shareAck'>['types']): Ack[] {
    return this.#parts.books.heldBy(consumer.name).flatMap(({ at, offset }, i) => {
      const type = types[i % types.length]!;
      return type === 'keep' ? [] : { at, offset, type };
    });
  }

  #acknowledge(consumer: ShareConsumer, { types, via }: StepOf<'shareAck'>): Promise<void> {
    const acks = this.#acksOf(consumer, types);
    if (via === 'close') return consumer.close(undefined, acks);
    if (via === 'poll' && !types.includes('renew')) return consumer.poll({ from: [] }, acks);
    return consumer.acknowledge(acks, via !== undefined);
  }

  async #expire(consumer: ShareConsumer, step: StepOf<'shareExpire'>): Promise<void> {
    const { context, settings, books } = this.#parts;
    const lockMs = SHORT_LOCK_MS[context.pace];
    // On a busy machine, many small fetches could outlast the first one's locks.
    const poll = { ...step, maxRecords: undefined, maxBytes: undefined };
    await settings.shortened(LOCK, lockMs, () => consumer.poll(poll));
    const short = books.heldBy(consumer.name).filter(({ lock }) => lock!.isShort);
    if (short.length === 0) return;
    await consumer.acknowledge(
      short.slice(0, step.renews ?? 0).map(({ at, offset }) => ({ at, offset, type: 'renew' })),
    );
    await sleep(lockMs * EXPIRY_FACTOR);
    books.expired(consumer.name);
  }

  async #wait(consumer: ShareConsumer, at: string): Promise<void> {
    const { context, settings, books } = this.#parts;
    await consumer.poll({ from: [at] });
    // Kafka does not wait in a partition without a start.
    if ((books.starts.get(at)?.state ?? 'forgotten') === 'forgotten') return;
    // A full window or a transaction could hold the record back.
    if (settings.get(WINDOW) !== undefined || (settings.isCommitted && !context.books.isPlain(at))) return;
    await consumer.wait(at, () => this.#producers.send({ producer: 'plain', to: [at], batches: [[0]] }));
  }
}
