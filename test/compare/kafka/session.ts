import type { History } from '../../support/history/history.ts';
import type { Patience } from '../../support/harness/patience.ts';
import type { Server, Session, SessionOptions, View } from '../suite.ts';
import { applyRetention, compact } from './cleanup.ts';
import { until } from './client.ts';
import { Context, topicOf } from './context.ts';
import { Group } from './groups.ts';
import { Producers } from './producers.ts';
import { Readers } from './readers.ts';
import { DeadLetters } from './share/dead-letters.ts';
import { ShareGroup, type ShareStep } from './share/group.ts';
import { DEAD_LETTER_TOPIC } from './share/steps.ts';
import type { Step } from './steps.ts';
import { addPartitions, configure, createTopic, deleteRecords, deleteTopic, removeTopics } from './topics.ts';

/** The steps after which followers have nothing new to read. Any other may write a record or a marker, or start a follower. */
const UNSEEN = /^(fetch|lookUp|join|sync|heartbeat|leave|settle|fetchOffsets|deleteOffsets|de.*Group|audit)$/;

/** The clients of one script on one server. Each step waits for its own effects, so observing only looks for stray dead letters. */
export class KafkaSession implements Session<Step> {
  readonly #context: Context;
  readonly #producers: Producers;
  readonly #readers: Readers;
  readonly #groups = new Map<string, Group>();
  readonly #shareGroups = new Map<string, ShareGroup>();
  readonly #deadLetters: DeadLetters;

  constructor(server: Server, options: SessionOptions) {
    this.#context = new Context(server, options);
    this.#producers = new Producers(this.#context);
    this.#readers = new Readers(this.#context);
    this.#deadLetters = new DeadLetters(this.#context);
  }

  async perform(step: Step): Promise<void> {
    this.#context.forgetLines();
    this.#deadLetters.forgetLines();
    try {
      if ('share' in step) await this.#performInShareGroup(step);
      else await ('group' in step ? this.#performInGroup(step) : this.#perform(step));
      if ('topic' in step)
        for (const group of this.#shareGroups.values()) await group.topicChanged(step.topic);
      if (!UNSEEN.test(step.do)) await this.#readers.catchUp();
    } catch (error) {
      if (!String(error).includes('connection closed')) throw error;
      this.#context.note('connections', 'the broker has closed one');
    }
  }

  async observe(): Promise<View> {
    for (const group of this.#groups.values()) group.classic.collect();
    await this.#deadLetters.read();
    return { ...this.#context.view, ...this.#deadLetters.view };
  }

  async drain(patience: Patience): Promise<History[]> {
    const { books, partitions } = this.#context;
    // A new epoch aborts an open transaction, which would hide the records after it.
    for (const producer of books.openProducers) await this.#producers.init({ producer });
    for (const at of partitions)
      if (topicOf(at) !== DEAD_LETTER_TOPIC) await this.#readers.drain(at, patience);
    const histories: History[] = [books.history];
    for (const group of this.#shareGroups.values()) histories.push(await group.drain(patience));
    do await this.#deadLetters.read();
    while (!patience.isOver && !(await this.#awaitDeadLetters()));
    return [...histories, this.#deadLetters.history];
  }

  async close(): Promise<void> {
    try {
      await this.#readers.pause();
      await this.#producers.close();
      for (const group of [...this.#groups.values(), ...this.#shareGroups.values()]) await group.close();
      await removeTopics(this.#context, [...this.#context.topics.keys()]);
    } finally {
      await this.#context.close();
    }
  }

  async #perform(step: Exclude<Step, { group: string } | ShareStep>): Promise<void> {
    const context = this.#context;
    switch (step.do) {
      case 'createTopic':
        return createTopic(context, step);
      case 'deleteTopic':
        await this.#readers.pause(step.topic);
        return deleteTopic(context, step);
      case 'addPartitions':
        return addPartitions(context, step);
      case 'configure':
        return configure(context, step);
      case 'deleteRecords':
        await this.#readers.pause(topicOf(step.at));
        return deleteRecords(context, step);
      case 'applyRetention':
        return applyRetention(context, step.topic);
      case 'compact':
        return compact(context, this.#producers);
      case 'init':
        return this.#producers.init(step);
      case 'send':
        return this.#producers.send(step);
      case 'resend':
        return this.#producers.resend(step);
      case 'end':
        return this.#producers.end(step);
      case 'timeOut':
        return this.#producers.timeOut(step);
      case 'fetch':
        return this.#readers.fetch(step);
      case 'follow':
        this.#readers.follow(step);
        return;
      case 'lookUp':
        return this.#readers.lookUp(step);
      case 'audit':
        return this.#audit();
    }
  }

  async #performInGroup(step: Extract<Step, { group: string }>): Promise<unknown> {
    const group = this.#groups.get(step.group) ?? new Group(this.#context, this.#producers, step.group);
    this.#groups.set(step.group, group);
    switch (step.do) {
      case 'join':
        return group.membersLike(step.member).join(step);
      case 'sync':
        return group.classic.sync(step);
      case 'heartbeat':
        return group.membersLike(step.member).heartbeat(step);
      case 'leave':
        return group.membersLike(step.member).leave(step);
      case 'settle':
        return group.settle();
      case 'consume':
        return group.consume(step);
      case 'commit':
        return group.commit(step);
      case 'fetchOffsets':
        return group.fetchOffsets(step);
      case 'deleteOffsets':
        return group.deleteOffsets(step);
      case 'deleteGroup':
        return group.delete();
      case 'describeGroup':
        return group.describe();
    }
  }

  async #performInShareGroup(step: ShareStep): Promise<void> {
    const group =
      this.#shareGroups.get(step.share) ??
      new ShareGroup(this.#context, step.share, this.#producers, this.#deadLetters);
    this.#shareGroups.set(step.share, group);
    await group.perform(step);
    await this.#awaitDeadLetters();
  }

  #awaitDeadLetters(): Promise<boolean> {
    return until(async () => {
      if (!this.#deadLetters.isComplete) await this.#deadLetters.read();
      return this.#deadLetters.isComplete;
    });
  }

  async #audit(): Promise<void> {
    const from = this.#context.partitions;
    for (const isCommitted of [false, true]) await this.#readers.fetch({ from, back: Infinity, isCommitted });
    await this.#producers.audit();
    for (const group of this.#groups.values()) {
      await group.fetchOffsets({});
      await group.describe();
    }
  }
}
