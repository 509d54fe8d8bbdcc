import { MuxSubscription, RequestOne, type Msg } from '@nats-io/transport-node';
import { describe, expect, it, vi } from 'vitest';
import './connection.ts';

function newRequest(): RequestOne {
  const mux = new MuxSubscription();
  const request = new RequestOne(mux, 'subject', { timeout: 60_000 }, false);
  mux.add(request);
  return request;
}

describe("a request of NATS's client", () => {
  it('builds no error when it is answered', async () => {
    const errors = new Set<unknown>();
    for (const request of [newRequest(), newRequest()]) {
      const reject = vi.spyOn(request.deferred, 'reject');
      const answer = {} as Msg;
      request.resolver(null, answer);
      expect(await request.deferred).toBe(answer);
      expect(request.mux.size()).toBe(0);
      errors.add(reject.mock.lastCall?.[0]);
    }
    expect(errors.size).toBe(1);
  });

  it('keeps the reason for which it was cancelled', async () => {
    const request = newRequest();
    request.cancel(new Error('too large'));
    await expect(request.deferred).rejects.toThrow('too large');
  });
});
