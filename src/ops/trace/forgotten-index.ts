import { MESSAGE_EVENT_KINDS, type MessageEventKind } from '../../core/ports/observer.ts';
import type { TracedEvent } from './slot.ts';

/** With more channels than this, any channel may have lost any event. */
const CHANNELS_MAX = 10_000;

const BITS = new Map(MESSAGE_EVENT_KINDS.map((kind, index) => [kind, 1 << index]));

/** Which kinds of events the trace store has forgotten for each channel, so that traffic elsewhere leaves a channel's answers certain. */
export class ForgottenIndex {
  /** Whether an event that led from one message id to another is among them. */
  hasIdChanges = false;
  readonly #kindsByChannel = new Map<string, number>();
  #isFull = false;

  add({ event, resource, source, target, parentId }: TracedEvent): void {
    const bit = BITS.get(event) ?? 0;
    this.#mark(resource, bit);
    if (target !== undefined) this.#mark(target, bit);
    if (event === 'filtered' && source !== undefined) this.#mark(source, bit);
    if (parentId !== undefined) this.hasIdChanges = true;
  }

  includes(isChannel: (name: string) => boolean, kinds: readonly MessageEventKind[]): boolean {
    const bits = kinds.reduce((all, kind) => all | (BITS.get(kind) ?? 0), 0);
    for (const [channel, lost] of this.#kindsByChannel)
      if ((lost & bits) !== 0 && isChannel(channel)) return true;
    return this.#isFull;
  }

  #mark(channel: string, bit: number): void {
    const lost = this.#kindsByChannel.get(channel) ?? 0;
    if ((lost & bit) !== 0) return;
    if (lost === 0 && this.#kindsByChannel.size === CHANNELS_MAX) this.#isFull = true;
    else this.#kindsByChannel.set(channel, lost | bit);
  }
}
