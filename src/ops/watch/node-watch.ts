import { realTime, type Clock, type Timer } from '../../base/clock.js';
import { HELD_MESSAGE_BYTES, Holder } from '../../base/memory/holder.js';
import { Slice } from '../../base/slices.js';
import { nextTurn } from '../../base/turn.js';
import { within } from '../../base/within.js';
import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.js';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.js';
import type { Client } from '../../core/access/gatekeeper.js';
import type { ChannelName } from '../../core/channel-name.js';
import type { MessageEvent, ProtocolView } from '../../core/ports/observer.js';
import { runWaiting, type WaitingSteps } from '../messages/decode/waiting-steps.js';
import type { ChannelPattern } from '../test-api/channel-pattern.js';
import { watchedJson, copyWatched, isWatched, type WatchedCopy } from './watched-messages.js';
import { readPattern } from './names.js';
import { WATCH_LIMITS, type WatchAnswer, type WatchParts, type WatchRequest } from './types.js';

/** One watch on one node: an observer that copies the matching messages into a bounded buffer. */
export class NodeWatch {
  readonly #parts: WatchParts;
  readonly #clock: Clock;
  readonly #client: Client;
  readonly #decoders: readonly BodyDecoder[];
  readonly #pattern: ChannelPattern;
  /** The views of the matching channels, and null for other channels. Aliases change, so every question clears it. */
  readonly #known = new Map<ChannelName, ProtocolView | null>();
  readonly #buffer = new Map<number, WatchedCopy>();
  readonly #bufferBytesMax: number;
  readonly #holder: Holder;
  readonly #slice = new Slice();
  readonly #detach: () => void;
  readonly #onEnd: () => void;
  #next = 0;
  #warning: string | undefined;
  #expiry: Timer | undefined;
  #wake: (() => void) | undefined;

  constructor(parts: WatchParts, manager: ResourceManager, request: WatchRequest, onEnd: () => void) {
    const pool = parts.memory.connections;
    this.#parts = parts;
    this.#clock = realTime(parts.clock);
    this.#client = parts.gate.clientOf(request.clientId);
    this.#decoders = manager.decodersFor(this.#client);
    this.#pattern = readPattern(request.pattern, parts, manager);
    this.#bufferBytesMax = Math.min(WATCH_LIMITS.bufferBytes, pool.limitBytes * WATCH_LIMITS.bufferPart);
    this.#holder = new Holder(pool);
    this.#onEnd = onEnd;
    this.#detach = parts.events.attach((event) => this.#observe(event));
    this.keep();
  }

  keep(): void {
    this.#known.clear();
    this.#expiry?.cancel();
    this.#expiry = this.#clock.after(WATCH_LIMITS.abandonedMs, () => this.end());
  }

  /** Waits briefly if there is nothing to read. */
  async read(): Promise<WatchAnswer> {
    if (this.#buffer.size === 0)
      await within(this.#clock, WATCH_LIMITS.pollMs, new Promise<void>((wake) => (this.#wake = wake)));
    // The publisher and the consumers are served first.
    await nextTurn();
    return runWaiting(this.#take(), this.#slice);
  }

  end(): void {
    this.#detach();
    this.#expiry?.cancel();
    this.#buffer.clear();
    this.#holder.close();
    this.#wake?.();
    this.#onEnd();
  }

  #observe(event: MessageEvent): void {
    if (event.event !== 'published' && event.event !== 'enqueued') return;
    const { resource: channel, resourceKind: kind = 'queue' } = event;
    const view = this.#viewIfWatched(channel);
    if (view === null || !isWatched(event, view) || !this.#client.may({ kind, access: 'read', channel }))
      return;
    this.#wake?.();
    this.#wake = undefined;
    if (kind === 'log' && event.messageId === '' && event.content === undefined) {
      this.#warning = `Some messages of '${channel}' are neither shown nor counted: ${event.reason ?? 'too many came at once'}.`;
      return;
    }
    const { part } = this.#pattern.address;
    if (part?.matches(event.content?.().readProperties?.()[part.property] ?? '') === false) return;
    const number = this.#next++;
    if (this.#holder.bytes >= this.#holder.bufferBytes(this.#bufferBytesMax)) return;
    const copy = copyWatched(event, this.#client);
    this.#holder.charge('unstored', copy.bytes + HELD_MESSAGE_BYTES);
    this.#buffer.set(number, copy);
  }

  #viewIfWatched(channel: ChannelName): ProtocolView | null {
    let view = this.#known.get(channel);
    if (view !== undefined) return view;
    view = this.#pattern.matches(channel) ? this.#parts.events.viewOf(channel) : null;
    if (this.#known.size < WATCH_LIMITS.knownChannels) this.#known.set(channel, view);
    return view;
  }

  *#take(): WaitingSteps<WatchAnswer> {
    const messages = [];
    let bytes = 0;
    for (const [number, copy] of this.#buffer) {
      this.#buffer.delete(number);
      this.#holder.release('unstored', copy.bytes + HELD_MESSAGE_BYTES);
      const message = yield* watchedJson(copy, this.#decoders);
      messages.push({ number, message });
      bytes += copy.bytes + HELD_MESSAGE_BYTES + (message.decoded?.body?.length ?? 0);
      if (bytes > WATCH_LIMITS.answerBytes) break;
      yield;
    }
    const [next = this.#next] = this.#buffer.keys();
    const warnings = this.#warning === undefined ? [] : [this.#warning];
    this.#warning = undefined;
    return { isNew: false, messages, next, warnings };
  }
}
