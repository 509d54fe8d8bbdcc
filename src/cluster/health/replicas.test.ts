import type { PeerInfo, StreamConfig, StreamInfo } from '@nats-io/jetstream';
import { describe, expect, it } from 'vitest';
import { readStream } from './replicas.ts';
import { unsafeSettings } from './stream-settings.ts';

/** Checks a stream from time 0. `peerAt` gives its only follower at a time in milliseconds. */
function check(peerAt: (ms: number) => Partial<PeerInfo>, { writesPerMs = 0, replicas = 2 } = {}) {
  let now = 0;
  const infoOf = (name: string) =>
    Promise.resolve({
      config: { name, num_replicas: replicas },
      state: { last_seq: now * writesPerMs },
      cluster: { leader: 'a', replicas: [{ name: 'b', current: true, active: 1e6, ...peerAt(now) }] },
    } as StreamInfo);
  const pause = async (ms: number): Promise<void> => void (now += ms);
  return readStream({ infoOf, replicas, serverName: () => 'a', monotonicMs: () => now, pause }, 'journal', 0);
}

describe('a check of a stream', () => {
  it.each<[string, string, (ms: number) => Partial<PeerInfo>, number]>([
    ['answers heartbeats', 'current', () => ({}), 0],
    ['stopped 1 ms before the check', 'missing', (ms) => ({ active: (ms + 1) * 1e6 }), 0],
    ['was never heard', 'missing', () => ({ active: 0 }), 0],
    ['is offline', 'missing', () => ({ offline: true }), 0],
    ['lacks a message of an idle stream', 'lagging', () => ({ current: false, lag: 1 }), 0],
    ['is just behind a busy stream', 'current', () => ({ current: false, lag: 3 }), 1],
    ['is far behind a busy stream', 'lagging', () => ({ current: false, lag: 500 }), 1],
  ])('calls a replica that %s %s', async (_, state, peerAt, writesPerMs) => {
    expect((await check(peerAt, { writesPerMs })).replicas[1]).toEqual({ server: 'b', state });
  });

  it('notices a server that was removed and not replaced', async () => {
    expect((await check(() => ({}), { replicas: 3 })).unsafe).toEqual(['servers for only 2 of 3 replicas']);
  });

  it.each<Partial<StreamConfig>>([
    { num_replicas: 1 },
    { storage: 'memory' },
    { retention: 'interest' },
    { max_age: 1 },
    { max_msgs: 1 },
    { max_msgs_per_subject: 1 },
    { discard: 'old' },
    { persist_mode: 'async' },
  ])('finds %j unsafe', (setting) => {
    expect(unsafeSettings({ num_replicas: 3, ...setting }, 3)).toEqual([
      expect.stringContaining(Object.keys(setting).join()),
    ]);
  });
});
