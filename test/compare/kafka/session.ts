import type { History } from '../../rig/history/history.js';
import type { Patience } from '../../rig/patience.js';
import type { Server, Session, SessionOptions, View } from '../suite.js';
import { Context, topicOf } from './context.js';
import { Group } from './groups.js';
import { Producers } from './producers.js';
import { Readers } from './readers.js';
import type { Step } from './steps.js';
import { addPartitions, configure, createTopic, deleteRecords, deleteTopic, removeTopics } from './topics.js';

/** The steps after which followers have nothing new to read. Any other may write a record or a marker, or start a follower. */
const UNSEEN = /^(fetch|lookUp|join|sync|heartbeat|leave|settle|fetchOffsets|deleteOffsets|de.*Group|audit)$/;

/** The clients of one script on one server. Each step waits for its own effects, so observing costs no request. */
export class KafkaSession implements Session<Step> {
  readonly #context: Context;
  readonly #producers: Producers;
  readonly #readers: Readers;
  readonly #groups = new Map<string, Group>();

  constructor(server: Server, options: SessionOptions) {
    this.#context = new Context(server, options);
    this.#producers = new Producers(this.#context);
    this.#readers = new Readers(this.#context);
  }

  async perform(step: Step): Promise<void> {
    this.#context.forgetLines();
    try {
      await ('group' in step ? this.#performInGroup(step) : this.#perform(step));
      if (!UNSEEN.test(step.do)) await this.#readers.catchUp();
    } catch (error) {
      if (!String(error).includes('connection closed')) throw error;
      this.#context.note('connections', 'the broker has closed one');
    }
  }

  async observe(): Promise<View> {
    for (const group of this.#groups.values()) group.classic.collect();
    return this.#context.view;
  }

  async drain(patience: Patience): Promise<History[]> {
    const { books, partitions } = this.#context;
    // A new epoch aborts an open transaction, which would hide the records after it.
    for (const producer of books.openProducers) await this.#producers.init({ producer });
    for (const at of partitions) await this.#readers.drain(at, patience);
    return [books.history];
  }

  async close(): Promise<void> {
    try {
      await this.#readers.pause();
      await this.#producers.close();
      for (const group of this.#groups.values()) await group.close();
      await removeTopics(this.#context, [...this.#context.topics.keys()]);
    } finally {
      await this.#context.close();
    }
  }

  async #perform(step: Exclude<Step, { group: string }>): Promise<void> {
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
