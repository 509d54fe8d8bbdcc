import { realTime, type Clock, type Timer } from '../../base/clock.ts';
import { HELD_MESSAGE_BYTES, Holder } from '../../base/memory/holder.ts';
import { Slice } from '../../base/slices.ts';
import { nextTurn } from '../../base/turn.ts';
import { within } from '../../base/within.ts';
import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { MessageEvent, ProtocolView, ContentDetails } from '../../core/ports/observer.ts';
import { runWaiting, type WaitingSteps } from '../messages/decode/waiting-steps.ts';
import type { ChannelPattern } from '../test-api/channel-pattern.ts';
import { readPattern } from './names.ts';
import { WATCH_LIMITS, type WatchAnswer, type WatchParts, type WatchRequest } from './types.ts';
import type { Json } from '../api/responses/json.ts';
import { bodyJson, decodedJson } from '../messages/decode/decoded-json.ts';
import { NO_HOST } from '../../core/access/resource.ts';

const NO_BODY = 'Its body is not shown, because the broker moved it without reading it from the store.';

/** A copy of a message that waits for its watcher. */
interface WatchedCopy {
  readonly fields: Omit<Json<'WatchedMessage'>, 'body' | 'bodyEncoding'>;
  readonly body: Uint8Array;
  readonly details: ContentDetails | undefined;
  /** Roughly its size in memory. */
  readonly bytes: number;
}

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
    // This only spares the copies that the user can read nowhere. `WatchStream` checks each message again, with the watcher's host.
    this.#client = parts.gate.clientOf(request.clientId, NO_HOST);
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

/** Of all the events that a message has at one resource, whether this is the one that a watch shows. */
function isWatched(
  { event, resource, resourceKind, source, transit }: MessageEvent,
  view: ProtocolView,
): boolean {
  if (transit === 'internal') return false;
  // A log's readers get a record only when its transaction has committed, and never get a duplicate.
  const isReadLog = resourceKind === 'log' && !view.hasTopics;
  if (event === 'published') return !isReadLog;
  return source !== resource && (isReadLog || source !== undefined);
}

/** Call it while the event is being observed. */
function copyWatched(event: MessageEvent, client: Client): WatchedCopy {
  const { at, resource: channel, resourceKind = 'queue', messageId, source, delayMs } = event;
  const content = event.content?.();
  const body = new Uint8Array(content?.body.subarray(0, WATCH_LIMITS.keptBodyBytes) ?? []);
  const attributes = [...(content?.attributes ?? [])];
  const properties = Object.entries(content?.readProperties?.() ?? {}).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  );
  const seesSource = source !== undefined && (client.sees('queue', source) || client.sees('log', source));
  let bytes = body.length + channel.length + messageId.length;
  for (const [name, value] of [...attributes, ...properties, ...(content?.details?.otherValues ?? [])])
    bytes += name.length + value.length;
  const fields = {
    at,
    channel,
    resourceKind,
    messageId,
    source: seesSource ? source : undefined,
    client: event.client,
    delayMs,
    bytes: content?.body.length ?? 0,
    attributes: Object.fromEntries(attributes),
    properties: Object.fromEntries(properties),
    note: content === undefined ? NO_BODY : undefined,
  };
  return { fields, body, details: content?.details, bytes };
}

function* watchedJson(
  { fields, body, details }: WatchedCopy,
  decoders: readonly BodyDecoder[],
): WaitingSteps<Json<'WatchedMessage'>> {
  const { shownBodyBytes } = WATCH_LIMITS;
  if (body.length < fields.bytes)
    return { ...bodyJson(withoutLastCharacter(body), shownBodyBytes), ...fields };
  const attributes = new Map(Object.entries(fields.attributes));
  return {
    ...fields,
    ...bodyJson(body, shownBodyBytes),
    decoded: yield* decodedJson({ body, attributes, details }, decoders, shownBodyBytes),
  };
}

/** A text that is cut inside a UTF-8 sequence would be taken for binary. */
function withoutLastCharacter(body: Uint8Array): Uint8Array {
  const tail = body.subarray(-4);
  return body.subarray(0, tail.findLastIndex((byte) => (byte & 0xc0) !== 0x80) - tail.length);
}
