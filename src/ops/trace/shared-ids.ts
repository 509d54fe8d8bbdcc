import { crc32 } from 'node:zlib';
import type { Clues, TraceEntry, TracedEvent } from './slot.ts';
import type { TraceStore } from './store.ts';

/*
 * Different messages can have one id: a client may use an id again, and the sender of a duplicate gets the id of the first message.
 * They are told apart when a trace is read, so that recording costs nothing more.
 */

/** The checksum of a body covers this much of it, which a refused message has too. */
const CHECKSUM_BYTES_MAX = 4096;

/** Whether the event is the first of a message that a client sent. */
export function isSend({ event, source }: Pick<TracedEvent, 'event' | 'source'>): boolean {
  return event === 'refused' || (event === 'published' && source === undefined);
}

export function cluesOf(entry: TraceEntry, store: TraceStore): Clues {
  const { event, publication, queueSlot } = entry;
  const isUnlinked = isSend(entry) || (event === 'delivered' && queueSlot === undefined);
  const body = isUnlinked ? store.contentOf(entry)?.body : undefined;
  return { publication, queueSlot, checksum: body && crc32(body.subarray(0, CHECKSUM_BYTES_MAX)) };
}

/** The events of a journey, oldest first, as one list for each message that was sent with its id. */
export function splitBySend(journey: readonly TracedEvent[]): readonly (readonly TracedEvent[])[] {
  if (journey.filter(isSend).length <= 1) return [journey];
  const sends = new Sends();
  for (const event of journey) sends.add(event);
  return sends.all;
}

type Send = TracedEvent[];

class Sends {
  readonly all: Send[] = [];
  readonly #byPublication = new Map<number | undefined, Send>();
  readonly #byChecksum = new Map<number | undefined, Send>();
  readonly #bySlot = new Map<string, Send>();
  /** By channel and id: the latest message that is there, or has been. */
  readonly #byPlace = new Map<string, Send>();
  /** By source and target: the dead letters and moved messages that have not arrived yet. */
  readonly #underway = new Map<string, Send[]>();
  /** Those that have only been refused so far. */
  readonly #refused = new Set<Send>();

  add(event: TracedEvent): void {
    const { resource, messageId, target, clues: { publication, queueSlot, checksum } = {} } = event;
    let send = isSend(event) ? this.#earlierAttemptOf(event) : this.#ownerOf(event);
    if (send === undefined) this.all.push((send = []));
    if (event.event !== 'refused') this.#refused.delete(send);
    else if (send.length === 0) this.#refused.add(send);
    send.push(event);
    if (isSend(event)) this.#byChecksum.set(checksum, send);
    if (publication !== undefined) this.#byPublication.set(publication, send);
    if (queueSlot !== undefined) this.#bySlot.set(`${resource} ${queueSlot}`, send);
    // What follows a numbered publish carries that number, so an event without one belongs to an earlier message.
    const place = `${resource} ${messageId}`;
    const isNumbered = publication !== undefined && ['published', 'dropped'].includes(event.event);
    if (!isNumbered || !this.#byPlace.has(place)) this.#byPlace.set(place, send);
    if (target === undefined || !['dead-lettered', 'moved'].includes(event.event)) return;
    this.#underway.getOrInsert(`${resource} ${target}`, []).push(send);
  }

  /** A refusal and a publish with the same body are one message, which a full queue has refused or which was stored later. */
  #earlierAttemptOf({ event, clues }: TracedEvent): Send | undefined {
    const earlier = this.#byChecksum.get(clues?.checksum);
    return earlier !== undefined && (event === 'refused' || this.#refused.has(earlier)) ? earlier : undefined;
  }

  #ownerOf({
    event,
    resource,
    messageId,
    source,
    parentId = messageId,
    clues = {},
  }: TracedEvent): Send | undefined {
    const { publication, queueSlot, checksum } = clues;
    const isInSlot = queueSlot !== undefined && event !== 'enqueued';
    return (
      this.#byPublication.get(publication) ??
      (isInSlot ? this.#bySlot.get(`${resource} ${queueSlot}`) : undefined) ??
      (checksum === undefined ? undefined : this.#byChecksum.get(checksum)) ??
      this.#underway.get(`${source ?? ''} ${resource}`)?.shift() ??
      this.#byPlace.get(`${source ?? resource} ${parentId}`) ??
      this.all.at(-1)
    );
  }
}

/** Why a copy waits, and where it is if its queue has said so. */
interface CopyWait {
  readonly resource: string;
  readonly messageId: string;
  readonly queueSlot?: number | undefined;
}

/** For each of the messages that share an id, its part of the reasons why their copies wait. */
export function waitsBySend<Wait extends CopyWait>(
  sends: readonly (readonly TracedEvent[])[],
  waits: readonly Wait[],
): Omit<Wait, 'queueSlot'>[][] {
  const owners = new Map<string, { readonly index: number; readonly event: TracedEvent }>();
  for (const [index, events] of sends.entries())
    for (const event of events) {
      if (event.event !== 'enqueued' && event.event !== 'delivered') continue;
      for (const slot of [event.clues?.queueSlot, undefined]) {
        const key = `${event.resource} ${event.messageId} ${slot ?? ''}`;
        const known = owners.get(key)?.event ?? event;
        // A slot is used again, and belongs to the message that took it last.
        if ((known.at - event.at || known.sequence - event.sequence) <= 0) owners.set(key, { index, event });
      }
    }
  const parts = sends.map((): Omit<Wait, 'queueSlot'>[] => []);
  for (const { queueSlot, ...wait } of waits) {
    const copy = `${wait.resource} ${wait.messageId} `;
    const owner = owners.get(`${copy}${queueSlot ?? ''}`) ?? owners.get(copy);
    parts[owner?.index ?? 0]?.push(wait);
  }
  return parts;
}
