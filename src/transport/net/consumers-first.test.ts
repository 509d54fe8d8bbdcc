import { expect, it, vi } from 'vitest';
import { dismissConsumers } from './consumers-first.ts';
import { BatchWriter } from './threads/batches.ts';
import { ThreadSocket } from './threads/thread-socket.ts';

it('closes no connection while an I/O thread is behind with its input', async () => {
  const caughtUp = Promise.withResolvers<undefined>();
  const poll = vi.fn(() => caughtUp.promise);
  const thread = { commands: new BatchWriter({ post: () => undefined }), poll, forget: () => undefined };
  const addresses = { remoteAddress: '', remotePort: 1, localAddress: '', localPort: 1 };
  const publisher = { endDeliveries: () => false, drain: () => undefined };
  const peers = [[new ThreadSocket(thread, 1, addresses).asSocket, publisher] as const];
  const beforeClosing = vi.fn();
  const dismissed = dismissConsumers(() => peers, Infinity, beforeClosing);
  await expect.poll(() => poll).toHaveBeenCalled();
  expect(beforeClosing).not.toHaveBeenCalled();
  caughtUp.resolve(undefined);
  await dismissed;
  expect(beforeClosing).toHaveBeenCalled();
});
