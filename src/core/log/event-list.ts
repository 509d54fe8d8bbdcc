import type { ByteWriter } from '../../base/bytes.ts';
import type { PackedEvents } from '../log-types.ts';
import type { OutgoingMessage } from '../message.ts';
import { encodeMessage, encodePackedEvent } from '../message-codec.ts';

/** The events of an append by their index, whether they came as objects or packed. */
export interface EventList {
  readonly length: number;
  /** Costly for packed events. */
  at(index: number): OutgoingMessage;
  bodyBytes(index: number): number;
  priority(index: number): number | undefined;
  /** See `encodeMessage`. */
  encode(index: number, w: ByteWriter, channelId: number, sequence: number): void;
}

export class ObjectList implements EventList {
  readonly length: number;
  readonly #events: readonly OutgoingMessage[];

  constructor(events: readonly OutgoingMessage[]) {
    this.length = events.length;
    this.#events = events;
  }

  at(index: number): OutgoingMessage {
    return this.#events[index] as OutgoingMessage;
  }

  bodyBytes(index: number): number {
    return this.at(index).body.length;
  }

  priority(index: number): number | undefined {
    return this.at(index).priority;
  }

  encode(index: number, w: ByteWriter, channelId: number, sequence: number): void {
    encodeMessage(w, this.at(index), channelId, sequence);
  }
}

export class PackedList implements EventList {
  readonly length: number;
  readonly #events: PackedEvents;
  #unpacked: readonly OutgoingMessage[] | undefined;

  constructor(events: PackedEvents) {
    this.length = events.bodyLengths.length;
    this.#events = events;
  }

  at(index: number): OutgoingMessage {
    return (this.#unpacked ??= this.#events.unpack())[index] as OutgoingMessage;
  }

  bodyBytes(index: number): number {
    return this.#events.bodyLengths[index] as number;
  }

  priority(): undefined {
    return undefined;
  }

  encode(index: number, w: ByteWriter, channelId: number, sequence: number): void {
    encodePackedEvent(w, this.#events, index, { channelId, sequence });
  }
}
