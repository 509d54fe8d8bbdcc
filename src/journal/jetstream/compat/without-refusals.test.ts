import { describe, expect, it } from 'vitest';
import type { Expected, FencedStream, PublishError } from '../stream.js';
import { withoutRefusals } from './without-refusals.js';

const KIB = 1024;

/** Stores what it is sent, and says how much room is left. */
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

  /** Its place among what was heard, or the fault. */
  publish(bytes: number, expected: Expected = {}): Promise<unknown> {
    return this.stream
      .publish('s', new Uint8Array(bytes), expected)
      .catch((error: unknown) => (error as PublishError).fault);
  }
}

describe('a stream that is sent nothing which its replicas would refuse', () => {
  it('hears what is expected of a subject, and not what of the stream', async () => {
    const server = new Server();
    await server.publish(1, { lastSeq: 4 });
    await server.publish(1, { lastSubjectSeq: 0 });
    expect(server.heard).toEqual([{}, { lastSubjectSeq: 0 }]);
  });

  it('is asked for its room once for all that fits, which goes out in order', async () => {
    const server = new Server(35 * KIB);
    const answers = await Promise.all([10, 10, 10, 10].map((kib) => server.publish(kib * KIB)));
    expect(answers).toEqual([2, 3, 4, 'full']);
    expect(await server.publish(KIB)).toBe(5);
  });

  it('is asked again before a message is refused: room may have been made', async () => {
    const server = new Server(15 * KIB);
    await server.publish(10 * KIB);
    expect(await server.publish(10 * KIB)).toBe('full');
    server.freeBytes = 15 * KIB;
    expect(await server.publish(10 * KIB)).toEqual(expect.any(Number));
  });

  it('is asked again when a writer begins: another may have filled it', async () => {
    const server = new Server(100 * KIB);
    await server.publish(KIB);
    server.freeBytes = 0;
    expect(await server.publish(1, { lastSubjectSeq: 1 })).toBe('full');
  });

  it('has a bound that was set later, once it was asked', async () => {
    const server = new Server();
    server.freeBytes = KIB;
    expect(await server.stream.freeBytes()).toBe(KIB);
    expect(await server.publish(2 * KIB)).toBe('full');
  });

  it('is not called full when it does not answer', async () => {
    const server = new Server(100 * KIB);
    server.isSilent = true;
    expect(await server.publish(KIB)).toBe('unknown');
    server.isSilent = false;
    expect(await server.publish(KIB)).toEqual(expect.any(Number));
  });
});
