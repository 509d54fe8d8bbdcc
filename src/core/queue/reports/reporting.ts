import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { NO_TAGS } from '../../message.ts';
import type {
  MessagePolicy,
  NeutralView,
  Origin,
  OutgoingMessage,
  StoredMessage,
  Tags,
} from '../../message.ts';
import { MessageView, originTags, type Translators } from '../../message-codec.ts';
import type { EventPlace, MessageContent } from '../../ports/observer.ts';
import type { Queue } from '../state/queue.ts';
import { StoredContent } from './stored-content.ts';

/** Most events for single messages that one purge, deletion or seek reports. */
export const BULK_EVENTS_MAX = 10_000;

/** Whether to report events. The functions of this folder are called only when it is true. */
export function isReporting(core: CoreContext): boolean {
  return core.events.isObserved && core.leadership.held;
}

/** Undefined for an internal queue. */
export function placeOf(core: CoreContext, queue: Queue): EventPlace | undefined {
  return core.events.placeOf(queue.groupedQueue.base);
}

/** The place behind the name of a queue, an alias, a message group or a log, in any partition. */
export function placeNamed(core: CoreContext, name: ChannelName): EventPlace | undefined {
  const { peerPartitions, queues, events } = core;
  const real = peerPartitions?.resolve(name) ?? name;
  const local = queues.byName.get(real)?.groupedQueue ?? queues.directory.groupedQueueOf(real);
  const separators = peerPartitions?.queueAt(real)?.settings.subChannelMarks ?? [];
  const at = separators.map((separator) => real.indexOf(separator)).find((index) => index > 0);
  const base = local?.base.name ?? (real.slice(0, at) as ChannelName);
  return events.placeNamed(base);
}

export function resourceNamed(core: CoreContext, name: ChannelName): ChannelName {
  return placeNamed(core, name)?.resource ?? name;
}

/** The message in a slot, if its bytes are in memory. */
export function messageIn(
  { queues, journal, translators }: CoreContext,
  slot: number,
): StoredMessage | undefined {
  const { table } = queues;
  const position = table.position(slot);
  const bytes =
    position < 0
      ? table.memory.get(slot)
      : (queues.unwritten.get(slot) ?? journal.peek(position, table.length(slot)));
  return bytes === undefined ? undefined : new MessageView(bytes, translators);
}

/** Undefined for a message that is not tracked and is only on disk. */
export function idIn(core: CoreContext, { view }: EventPlace, slot: number): string | undefined {
  const tracked = core.queues.tracked.at(slot);
  if (tracked !== undefined && tracked.id !== '') return tracked.id;
  const message = messageIn(core, slot);
  return message && view.idOf(message);
}

/** A message that is being sent, as it will be read back from the store. Nothing is encoded for that. */
export class Sent implements StoredMessage {
  readonly #translators: Translators;
  readonly message: OutgoingMessage;
  /** The id that it is stored under. */
  readonly id: string;
  #tags: Tags | undefined;

  constructor({ translators }: CoreContext, message: OutgoingMessage, id: string) {
    this.#translators = translators;
    this.message = message;
    this.id = id;
  }

  get hasOwnId(): boolean {
    return this.message.id !== undefined;
  }

  get clientId(): string {
    return this.message.clientId ?? '';
  }

  get metadata(): string {
    return this.message.metadata ?? this.#neutralView()?.metadata ?? '';
  }

  get tags(): Tags {
    const { origin, tags = NO_TAGS } = this.message;
    if (origin === undefined) return tags;
    return (this.#tags ??= new Map([...(originTags(this.#neutralView(), this) ?? []), ...tags]));
  }

  get body(): Uint8Array {
    return this.message.body;
  }

  get policy(): MessagePolicy {
    return this.message.policy ?? {};
  }

  get priority(): number {
    return this.message.priority ?? 0;
  }

  get origin(): Origin | undefined {
    return this.message.origin;
  }

  #neutralView(): NeutralView | undefined {
    const { origin } = this.message;
    return origin && this.#translators.get(origin.protocol)?.(origin.bytes);
  }

  /** The id that the place's clients see. If a connector has just given the message its id, nothing is decoded. */
  idAt({ view }: EventPlace): string {
    return this.hasOwnId && this.origin !== undefined ? this.id : view.idOf(this);
  }

  /** The events of one message share what is decoded. */
  contentAt({ view }: EventPlace): () => MessageContent {
    let content: MessageContent | undefined;
    return () => (content ??= new StoredContent(this.#translators, view, this));
  }
}
