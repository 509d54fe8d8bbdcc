import type { Socket } from 'node:net';
import { vi } from 'vitest';
import { ThreadLink } from '../../../src/transport/net/threads/thread-link.ts';

/** Returns a function that lists the sockets which brokers in this process have moved to I/O threads during this test. */
export function watchThreadSockets(): () => readonly Socket[] {
  const { results } = vi.spyOn(ThreadLink.prototype, 'take').mock;
  return () => results.flatMap((result) => (result.type === 'return' ? [result.value.asSocket] : []));
}
