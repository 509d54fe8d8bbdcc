import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { measureBatch, type Reservation } from './batch-memory.ts';
import { LogPosition } from './log-position.ts';
import { MOVE_BATCH } from '../../connectors/kit/delivery/move-loop.ts';
import {
  type Result,
  type RouteBatch,
  type RouteSource,
  type Store,
  type Stored,
  type Taken,
} from './endpoints.ts';
import { readTaken, tracedAs, type Reading } from './message.ts';
import { positionName, routeLabel, type RouteRecord } from './records.ts';
import type { SendOutcome } from '../../core/queue-types.ts';
import { nextTurn } from '../../base/turn.ts';

interface Partition {
  readonly position: LogPosition;
  /** Its number and the number of partitions, if the log is one of a topic. */
  readonly place: readonly [number, number] | undefined;
}

/** Reads a log, or the partitions of a topic. Each log stores the route's position, which therefore is deleted with it. */
export class LogReader implements RouteSource {
  readonly #reading: Reading;
  readonly #record: RouteRecord;
  readonly #partitions: readonly Partition[];
  #error: BrokerError | undefined;
  #wake: (() => void) | undefined;
  /** Where the next batch begins, so that every partition gets its turn. */
  #turn = 0;

  constructor(reading: Reading, record: RouteRecord, logs: readonly ChannelName[]) {
    this.#reading = reading;
    this.#record = record;
    const { partitions, partition } = reading.resource;
    const count = partitions?.().length;
    const onChange = (error?: BrokerError): void => {
      this.#error ??= error;
      this.#wake?.();
    };
    this.#partitions = logs.map((log, index) => ({
      position: new LogPosition(reading.parts, record, log, onChange),
      place: count === undefined ? undefined : [partition ?? index, count],
    }));
    for (const { position } of this.#partitions) position.open();
  }

  async take(signal: AbortSignal, max: number): Promise<RouteBatch | undefined> {
    for (const { position } of this.#partitions) position.open();
    while (!signal.aborted) {
      const isReadable = this.#partitions.some(({ position }) => position.isReadable);
      if (!isReadable && this.#error === undefined) await this.#untilChanged(signal);
      const batch = await this.#readReserved(signal, max);
      const error = this.#error;
      this.#error = undefined;
      if (batch !== undefined) return batch;
      if (error !== undefined) throw error;
      // Events were skipped, and very many more may follow.
      await nextTurn();
    }
    return undefined;
  }

  backlog(): number {
    return this.#partitions.reduce((sum, { position }) => sum + position.backlog, 0);
  }

  async close(isRemoved: boolean): Promise<void> {
    for (const { position } of this.#partitions) position.close(isRemoved);
  }

  async #untilChanged(signal: AbortSignal): Promise<void> {
    const wake = (): void => this.#wake?.();
    signal.addEventListener('abort', wake);
    await new Promise<void>((resolve) => (this.#wake = resolve));
    signal.removeEventListener('abort', wake);
  }

  async #readReserved(signal: AbortSignal, max: number): Promise<RouteBatch | undefined> {
    let bytes = 0;
    for (const { position } of this.#partitions)
      if (position.isReadable) bytes = Math.max(bytes, position.estimatedBytes);
    const reservation =
      bytes === 0 ? undefined : await this.#reading.parts.batchMemory.reserve(bytes, signal);
    if (reservation === undefined) return undefined;
    return this.#read(reservation, max).catch((error: unknown) => {
      reservation.release();
      throw error;
    });
  }

  async #read(reservation: Reservation, max: number): Promise<RouteBatch | undefined> {
    const messages: Taken[] = [];
    /** The log of each message. */
    const positions: LogPosition[] = [];
    const { length } = this.#partitions;
    const partitionOf = ({ log }: LogPosition): number => this.#reading.parts.placement.partitionOf({ log });
    let bytes = 0;
    for (let i = 0; i < length && messages.length < max && bytes < MOVE_BATCH.bytesMax; i++) {
      const { position, place } = this.#partitions[this.#turn % length] as Partition;
      // One entry can advance only the positions of one journal.
      if (partitionOf(position) !== partitionOf(positions[0] ?? position)) break;
      this.#turn++;
      if (!position.isReadable) continue;
      const page = await position
        .read(max - messages.length, MOVE_BATCH.bytesMax - bytes)
        .catch((error: unknown) => {
          this.#error = BrokerError.from(error);
          position.reset();
          return [];
        });
      for (const event of page) {
        messages.push(readTaken(this.#reading, event, place));
        positions.push(position);
      }
      bytes += measureBatch(page);
    }
    reservation.resize(bytes);
    if (messages.length === 0) return undefined;
    let done = 0;
    return {
      messages,
      finish: async (results, store) => {
        const finished = messages.slice(done, done + results.length);
        const outcomes = await this.#advance(finished, positions.slice(done), store);
        done += results.length;
        results.forEach((result, i) => this.#report((finished[i] as Taken).stored, result));
        return outcomes;
      },
      release: async () => reservation.release(),
    };
  }

  /** `logs` has the log of each message. */
  async #advance(
    messages: readonly Taken[],
    logs: readonly LogPosition[],
    store: Store,
  ): Promise<readonly SendOutcome[]> {
    const ranges = new Map<LogPosition, { readonly first: number; last: number }>();
    messages.forEach(({ stored: { sequence } }, i) => {
      const position = logs[i] as LogPosition;
      const range = ranges.get(position);
      if (range === undefined) ranges.set(position, { first: sequence, last: sequence });
      else range.last = sequence;
    });
    const durable = positionName(this.#record);
    const positions = Array.from(ranges, ([{ log }, range]) => ({ channel: log, durable, ...range }));
    const outcomes = await store({ form: 'log-transfer', positions }).catch((error: unknown) => {
      // An earlier attempt was stored after all, or the log is gone.
      const { kind } = BrokerError.from(error);
      if (kind === 'lease-lost' || kind === 'not-found')
        for (const position of ranges.keys()) position.reset();
      throw error;
    });
    for (const [position, { last }] of ranges) position.advance(last);
    return outcomes;
  }

  /** Makes the events that the core makes when a queue's message is settled. */
  #report(stored: Stored, result: Result): void {
    const { events, clock } = this.#reading.parts;
    if (!events.isObserved && result.event !== 'dropped') return;
    const { reason, target, targetKind, copyId } = result;
    const { source, parentId: id } = tracedAs(this.#reading.parts, stored);
    const at = clock.now();
    const consumer = routeLabel(this.#record);
    const details = {
      at,
      resource: source,
      resourceKind: 'log',
      messageId: id,
      consumer,
      reason,
      target,
    } as const;
    if (result.event === 'dropped') events.drop(result.dropReason, () => details);
    else events.report({ event: result.event, ...details });
    if (!copyId || target === undefined) return;
    const link = { messageId: copyId, parentId: id, source };
    events.report({ event: 'moved', at, resource: target, resourceKind: targetKind, ...link });
  }
}
