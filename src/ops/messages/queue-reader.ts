import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.ts';
import {
  PLAIN_FORMAT,
  type MessageFormat,
  type QueuePlace,
  type ShownMessage,
} from '../../connectors/kit/resources/message-format.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { Broker } from '../../core/broker-api.ts';
import type {
  BrowsedMessage,
  BrowsePage,
  BrowseRequest,
  MessageRef,
  MessageState,
} from '../../core/browse-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Resources } from '../api/resources/resources.ts';
import { runWaiting, type WaitingSteps } from './decode/waiting-steps.ts';
import { matcherOf, type Filter } from './filter.ts';
import { givenPriorityOf, senderFormatOf } from './sender-format.ts';
import { cursorText, type Cursor } from './refs.ts';
import type { Json } from '../api/responses/json.ts';
import { blockedAmong } from './blocked.ts';

/** Most messages and bytes that one step reads. A step reads at least one message, whatever its size. */
const STEP_MESSAGES_MAX = 2000;
const STEP_BYTES_MAX = 2 * 1024 * 1024;

/** A message as it is stored and as clients see it. */
export interface ReadMessage {
  readonly browsed: BrowsedMessage;
  readonly shown: ShownMessage;
}

export interface Step {
  readonly messages: readonly ReadMessage[];
  readonly examined: number;
  /** Of a search: the messages that did not match, but of whose decoded body only the beginning was read. Undefined for none. */
  readonly partlyDecoded?: number | undefined;
  /** The queue's messages in this state now. */
  readonly total: number;
  /** Undefined at the end. */
  readonly cursor: string | undefined;
}

export interface StepRequest {
  readonly state: MessageState;
  readonly cursor?: Cursor | undefined;
  readonly max: number;
}

export interface Queue extends QueuePlace {
  readonly format: MessageFormat;
}

/** Reads one queue for one request, as its client may. */
export class QueueReader {
  readonly client: Client;
  readonly queue: Queue;
  readonly decoders: readonly BodyDecoder[];
  readonly #name: ChannelName;
  readonly #broker: Broker;
  readonly #resources: Resources;
  readonly #queues = new Map<ChannelName, Queue>();

  /** `broker` has no access checks. */
  constructor(
    client: Client,
    { broker, resources }: { broker: Broker; resources: Resources },
    name: ChannelName,
  ) {
    this.client = client;
    this.#name = name;
    this.#broker = broker;
    this.#resources = resources;
    this.decoders = resources.manager.decodersFor(client);
    this.queue = this.queueNamed(name);
  }

  /** Any queue, which need not exist, with the format of its protocol. */
  queueNamed(name: ChannelName): Queue {
    let queue = this.#queues.get(name);
    if (queue === undefined) {
      const { manager } = this.#resources;
      const resource = manager.find(name) ?? this.#resources.ownerOf(name);
      const format = (resource && manager.collection(resource.kind).format) ?? PLAIN_FORMAT;
      queue = { broker: this.#broker, channel: this.#broker.baseOf(name), resource, format };
      this.#queues.set(name, queue);
    }
    return queue;
  }

  /** The format of the protocol that sent a message. Undefined for a native message. */
  formatOf({ message }: BrowsedMessage): MessageFormat | undefined {
    return senderFormatOf(this.#resources.manager, message);
  }

  /** The priority that the sender gave a message, if any. */
  priorityOf({ message }: BrowsedMessage): number | undefined {
    return givenPriorityOf(this.#resources.manager, message);
  }

  /** The next page. It includes messages that have arrived since the first one. */
  async browse({ state, cursor, max }: StepRequest): Promise<Step> {
    const page = await this.#read({ state, after: cursor?.after ?? 0 }, max);
    const messages = page.messages.map((browsed) => this.#shown(browsed));
    return {
      messages,
      examined: messages.length,
      total: this.#total(state),
      cursor: cursorText(page.last, page.newest),
    };
  }

  /** One step of a search. It leaves out later arrivals, so that a search ends, and a redrive never meets a message twice. */
  async search(filter: Filter, { state, cursor, max }: StepRequest): Promise<Step> {
    const page = await this.#read({ state, after: 0, ...cursor }, STEP_MESSAGES_MAX);
    let partlyDecoded: number | undefined;
    const matches = matcherOf(filter, this.decoders, () => (partlyDecoded = (partlyDecoded ?? 0) + 1));
    const messages: ReadMessage[] = [];
    let examined = 0;
    const show = (browsed: BrowsedMessage): ReadMessage => this.#shown(browsed);
    function* examine(): WaitingSteps {
      for (const browsed of page.messages) {
        if (messages.length >= max) return;
        examined++;
        yield;
        const message = show(browsed);
        yield;
        if (yield* matches(message.shown)) messages.push(message);
      }
    }
    await runWaiting(examine());
    const last = examined < page.messages.length ? page.messages[examined - 1]?.sequence : page.last;
    return {
      messages,
      examined,
      partlyDecoded,
      total: this.#total(state),
      cursor: cursorText(last, cursor?.upTo ?? page.newest),
    };
  }

  /** The messages that are still in the queue, in its order and in pages of a limited size. */
  async *byRefs(refs: readonly MessageRef[]): AsyncGenerator<readonly ReadMessage[]> {
    for (let left = refs; left.length > 0;) {
      const { messages, last = Infinity } = await this.#read({ refs: left }, STEP_MESSAGES_MAX);
      yield messages.map((browsed) => this.#shown(browsed));
      left = left.filter(({ sequence }) => sequence > last);
    }
  }

  /** By sequence, why the ready ones of these messages are held back by their groups. */
  blockedOf(messages: readonly ReadMessage[]): Promise<ReadonlyMap<number, Json<'WaitReason'>>> {
    const ready = messages.flatMap(({ browsed }) => (browsed.state === 'ready' ? [browsed] : []));
    return blockedAmong(this.client, this.#name, ready);
  }

  #read(select: BrowseRequest['select'], max: number): Promise<BrowsePage> {
    return this.client.broker.browse({ channel: this.#name, select, max, maxBytes: STEP_BYTES_MAX });
  }

  #shown(browsed: BrowsedMessage): ReadMessage {
    return { browsed, shown: this.queue.format.show(browsed, this.queue) };
  }

  #total(state: MessageState): number {
    return this.#broker.queueStats(this.#name)?.[state === 'in-flight' ? 'inFlight' : state] ?? 0;
  }
}
