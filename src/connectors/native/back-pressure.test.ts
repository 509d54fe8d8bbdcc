import { describe, expect, it } from 'vitest';
import { WITHOUT_RULES } from '../../core/access/authority.ts';
import type { BidiCall } from '../../transport/grpc/service-calls.ts';
import { NATIVE_LIMITS } from './limits.ts';
import type { NativeService } from './service.ts';
import { newCounters } from './service.ts';
import type { Event, QueuesUpstreamRequest } from './wire/messages.ts';
import { queuesUpstream } from './operations/queues-upstream.ts';
import { sendEventsStream } from './operations/send-events-stream.ts';
import { LOCAL_PLACEMENT } from '../../core/ports/placement.ts';

/**
 * A client that sends until it is paused, and reads its responses unless the test says otherwise.
 */
class Peer<Request> {
  readonly answers: unknown[] = [];
  isRead = true;
  reads = true;
  readonly #listeners = new Map<string, ((request: Request) => void)[]>();

  on(event: string, listener: (request: Request) => void): void {
    this.#listeners.set(event, [...(this.#listeners.get(event) ?? []), listener]);
  }
  emit(event: string, request?: Request): void {
    for (const listener of this.#listeners.get(event) ?? []) listener(request as Request);
  }
  pause(): void {
    this.isRead = false;
  }
  resume(): void {
    this.isRead = true;
  }
  write(answer: unknown): boolean {
    this.answers.push(answer);
    return this.reads;
  }
  end(): void {
    this.emit('close');
  }
  fail(): void {
    this.emit('close');
  }

  /** Sends until it is paused or has sent `most` requests. Returns how many it sent. */
  sendWhileRead(request: Request, most: number): number {
    let sent = 0;
    for (; sent < most && this.isRead; sent++) this.emit('data', { ...request });
    return sent;
  }
}

/** A disk whose writes complete only when the test releases them. */
class Disk {
  readonly #waiting: (() => void)[] = [];
  async take<T>(results: readonly T[]): Promise<readonly T[]> {
    await new Promise<void>((resolve) => this.#waiting.push(resolve));
    return results;
  }
  async write(): Promise<void> {
    for (const write of this.#waiting.splice(0)) write();
    await tick();
  }
}
const tick = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function serviceWith(disk: Disk): NativeService {
  const sessions = { draining: false, enter: () => () => undefined };
  const broker = {
    append: (events: readonly unknown[]) => disk.take(events.map((_, i) => ({ id: String(i), sequence: 1 }))),
    send: (messages: readonly unknown[]) =>
      disk.take(messages.map((_, i) => ({ ok: true, id: String(i), sequence: 1, sentAt: 1 }))),
  };
  return {
    broker,
    client: WITHOUT_RULES,
    placement: LOCAL_PLACEMENT,
    sessions,
    counters: newCounters(),
    ids: { uuid: () => 'id' },
  } as unknown as NativeService;
}

const none = new Map<string, string>();
const eventOf = (bytes: number): Event => ({
  eventId: 'e',
  clientId: 'c',
  channel: 'l',
  metadata: '',
  body: new Uint8Array(bytes),
  store: true,
  tags: none,
});
const { unconfirmedPerStreamMax, unconfirmedBytesPerStreamMax } = NATIVE_LIMITS;
const BIG = 1024 * 1024;

describe('a stream of stored events', () => {
  it.each([
    ['events', 1, unconfirmedPerStreamMax],
    ['bytes', BIG, unconfirmedBytesPerStreamMax / BIG],
  ])('is paused while too many %s wait for the disk', async (_what, bytes, most) => {
    const disk = new Disk();
    const peer = new Peer<Event>();
    sendEventsStream(serviceWith(disk), peer as unknown as BidiCall<Event, never>);
    // The first batch is on its way to the disk when the second is gathered.
    peer.emit('data', eventOf(bytes));
    await tick();
    expect(peer.sendWhileRead(eventOf(bytes), most * 2)).toBe(most);
    await disk.write();
    expect(peer.answers).toHaveLength(1);
    await disk.write();
    expect(peer.answers).toHaveLength(1 + most);
    expect(peer.isRead).toBe(true);
  });

  it('is paused while its client does not read the results', async () => {
    const disk = new Disk();
    const peer = new Peer<Event>();
    sendEventsStream(serviceWith(disk), peer as unknown as BidiCall<Event, never>);
    peer.reads = false;
    peer.emit('data', eventOf(1));
    await tick();
    await disk.write();
    expect(peer.answers).toHaveLength(1);
    expect(peer.sendWhileRead(eventOf(1), unconfirmedPerStreamMax * 2)).toBe(unconfirmedPerStreamMax);
    peer.reads = true;
    peer.emit('drain');
    await tick();
    await disk.write();
    expect(peer.isRead).toBe(true);
  });
});

describe('a stream of messages for queues', () => {
  const requestOf = (messages: number, bytes: number): QueuesUpstreamRequest => ({
    requestId: 'r',
    messages: Array.from({ length: messages }, () => ({
      messageId: 'm',
      clientId: 'c',
      channel: 'q',
      metadata: '',
      body: new Uint8Array(bytes),
      tags: none,
      policy: undefined,
    })) as unknown as QueuesUpstreamRequest['messages'],
  });

  it.each([
    ['messages', 128, 1, unconfirmedPerStreamMax / 128],
    ['bytes', 1, BIG, unconfirmedBytesPerStreamMax / BIG],
  ])('is paused while too many %s wait for the disk', async (_what, messages, bytes, most) => {
    const disk = new Disk();
    const peer = new Peer<QueuesUpstreamRequest>();
    queuesUpstream(serviceWith(disk), peer as unknown as BidiCall<QueuesUpstreamRequest, never>);
    expect(peer.sendWhileRead(requestOf(messages, bytes), most * 2)).toBe(most);
    await disk.write();
    expect(peer.answers).toHaveLength(most);
    expect(peer.isRead).toBe(true);
  });
});
