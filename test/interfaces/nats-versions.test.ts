import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../src/base/clock.ts';
import { withWorkarounds, type ServerStream } from '../../src/journal/jetstream/compat/index.ts';

/** A stream that holds one message and records what reaches the server. */
function recordingStream(serverVersion: string | undefined, isReplicated = true) {
  const calls: string[] = [];
  const record = (call: string): Promise<number> => Promise.resolve(calls.push(call));
  const stored = { seq: 1, subject: 's', payload: Buffer.from('x') };
  const server = {
    serverVersion,
    isReplicated,
    isBounded: false,
    mayDiffer: isReplicated,
    publish: (_subject, _payload, { lastSeq }) =>
      record(lastSeq === undefined ? 'publish' : 'publish if last'),
    purge: () => record('purge').then(() => undefined),
    find: (_subject, seq) => Promise.resolve(seq === 1 ? stored : undefined),
    sample: () => Promise.resolve(stored),
    remove: () => record('delete').then(() => undefined),
  } satisfies Partial<ServerStream>;
  return { calls, server, stream: withWorkarounds(server as unknown as ServerStream, new ManualClock()) };
}

describe('the work-arounds for old NATS servers', () => {
  it.each([
    ['2.9.10', true, ['publish', 'delete']],
    ['2.10.0', true, ['publish', 'purge']],
    ['2.11.9', true, ['publish', 'purge']],
    ['2.12.0-RC.1', true, ['publish if last', 'purge']],
    ['3.0.0', true, ['publish if last', 'purge']],
    ['unknown', true, ['publish', 'delete']],
    [undefined, true, ['publish', 'delete']],
    ['2.9.10', false, ['publish if last', 'purge']],
  ])('version %s, replicated: %s, is sent %j', async (version, isReplicated, expected) => {
    const { calls, stream } = recordingStream(version, isReplicated);
    await stream.publish('s', Buffer.from('x'), { lastSeq: 0 });
    await stream.purge('s');
    expect(calls).toEqual(expected);
    expect(stream.mayDiffer).toBe(isReplicated);
  });

  it('stops purging after the node has reconnected to an older server', async () => {
    const { calls, server, stream } = recordingStream('2.14.0');
    server.serverVersion = '2.9.10';
    await stream.purge('s');
    expect(calls).toEqual(['delete']);
  });
});
