import { describe, expect, it } from 'vitest';
import type { Expected, FencedStream, PublishError } from '../stream.ts';
import { withoutRefusals } from './without-refusals.ts';

const KIB = 1024;

/** A stream that records each request and reports its free space. */
class Server {
  readonly heard: (Expected | 'asked')[] = [];
  freeBytes: number | undefined;
  isSilent = false;
  readonly stream: FencedStream;

  constructor(freeBytes?: number) {
    this.freeBytes = freeBytes;
    const inner: Partial<FencedStream> = {
      publish: (_subject, payload, expected) => {
        if (this.freeBytes !== undefined) this.freeBytes -= payload.byteLength;
        return Promise.resolve(this.heard.push(expected));
      },
      freeBytes: () => {
        this.heard.push('asked');
        return this.isSilent ? Promise.reject(new Error('timeout')) : Promise.resolve(this.freeBytes);
      },
    };
    this.stream = withoutRefusals(inner as FencedStream, freeBytes !== undefined);
  }

  /** Resolves with the number of requests so far, or with the reason for the failure. */
  publish(bytes: number, expected: Expected = {}): Promise<unknown> {
    return this.stream
      .publish('s', new Uint8Array(bytes), expected)
      .catch((error: unknown) => (error as PublishError).failure);
  }
}

describe('withoutRefusals', () => {
  it("passes on the subject's expected sequence, but not the stream's", async () => {
    const server = new Server();
    await server.publish(1, { lastSeq: 4 });
    await server.publish(1, { lastSubjectSeq: 0 });
    expect(server.heard).toEqual([{}, { lastSubjectSeq: 0 }]);
  });

  it('asks for the free space once, and publishes the messages that fit in order', async () => {
    const server = new Server(35 * KIB);
    const answers = await Promise.all([10, 10, 10, 10].map((kib) => server.publish(kib * KIB)));
    expect(answers).toEqual([2, 3, 4, 'full']);
    expect(await server.publish(KIB)).toBe(5);
  });

  it('asks for the free space again before it refuses a message', async () => {
    const server = new Server(15 * KIB);
    await server.publish(10 * KIB);
    expect(await server.publish(10 * KIB)).toBe('full');
    server.freeBytes = 15 * KIB;
    expect(await server.publish(10 * KIB)).toEqual(expect.any(Number));
  });

  it('asks for the free space again when a new writer starts', async () => {
    const server = new Server(100 * KIB);
    await server.publish(KIB);
    server.freeBytes = 0;
    expect(await server.publish(1, { lastSubjectSeq: 1 })).toBe('full');
  });

  it('enforces a size limit that was set later, once it has read the free space', async () => {
    const server = new Server();
    server.freeBytes = KIB;
    expect(await server.stream.freeBytes()).toBe(KIB);
    expect(await server.publish(2 * KIB)).toBe('full');
  });

  it('does not report a stream as full when it does not answer', async () => {
    const server = new Server(100 * KIB);
    server.isSilent = true;
    expect(await server.publish(KIB)).toBe('unknown');
    server.isSilent = false;
    expect(await server.publish(KIB)).toEqual(expect.any(Number));
  });
});
