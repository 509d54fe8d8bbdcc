import { describe, expect, it, vi } from 'vitest';
import { HTTP2_LIMITS } from './limits.ts';
import { Http2Stream, type StreamPort } from './stream.ts';

describe('an HTTP/2 stream', () => {
  // Node's client closes its connection after a thousand such frames.
  it('sends no empty DATA frame for an empty message that has waited for the window', () => {
    const heads: Buffer[] = [];
    const reserve = (length: number) => heads[heads.push(Buffer.alloc(length)) - 1];
    const output = { pendingBytes: 0, end: 9, reserve, append: vi.fn() };
    const port = {
      limits: HTTP2_LIMITS,
      output,
      initialSendWindow: 0,
      sendWindow: 100,
      pendingBytes: 0,
      blocked: new Set(),
    };
    const stream = new Http2Stream(1, port as unknown as StreamPort);
    const accepted = vi.fn();
    stream.write(Buffer.alloc(5), Buffer.alloc(0), accepted);
    expect(accepted).not.toHaveBeenCalled();
    stream.widen(100);
    expect(heads.map((head) => head.readUIntBE(0, 3))).toEqual([5]);
    expect(accepted).toHaveBeenCalledOnce();
  });
});
