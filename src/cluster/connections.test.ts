import { describe, expect, it } from 'vitest';
import { ManualClock } from '../base/clock.ts';
import { silentLog } from '../base/log.ts';
import { MemoryBus } from '../../test/support/cluster/memory-bus.ts';
import { ForwardedConnections, decodeHead, type ConnectionHead } from './connections.ts';
import type { BusStream, Coordinator } from './contract.ts';

const HEAD: ConnectionHead = {
  listener: 'aws',
  remoteAddress: '192.0.2.7',
  remotePort: 40_000,
  localAddress: '192.0.2.1',
  localPort: 4566,
  secure: false,
};

/** Two nodes. `leader` is the current leader. */
function cluster() {
  const clock = new ManualClock();
  const net = new Map<string, MemoryBus>();
  const state: { leader: string | undefined; asked: number } = { leader: undefined, asked: 0 };
  const node = (id: string): ForwardedConnections => {
    const self = { id };
    const coordinator = {
      self,
      leaderOf: () => {
        state.asked++;
        return Promise.resolve(state.leader === undefined ? undefined : { id: state.leader });
      },
    } as unknown as Coordinator;
    const bus = new MemoryBus(self, net);
    return new ForwardedConnections({ coordinator, bus, leadershipName: 'all', clock, log: silentLog });
  };
  return { clock, state, one: node('one'), two: node('two') };
}

/** Advances the clock by `ms` in small steps. */
async function pass(clock: ManualClock, ms: number): Promise<void> {
  for (let at = 0; at < ms; at += 10) {
    clock.advance(10);
    for (let turn = 0; turn < 20; turn++) await Promise.resolve();
  }
}

describe('forwarded connections', () => {
  it("reach the leader with their header, followed by the client's bytes unchanged", async () => {
    const { state, one, two } = cluster();
    state.leader = 'two';
    let seen: ConnectionHead | undefined;
    two.serve(async (head, stream) => {
      seen = head;
      await stream.write((await stream.read()) ?? Buffer.from('nothing'));
    });
    const head = { ...HEAD, secure: true, certificateName: 'alice' };
    const way = (await one.open(head, 0)) as BusStream;
    await way.write(Buffer.from('hello'));
    expect(Buffer.from((await way.read()) ?? []).toString()).toBe('hello');
    expect(seen).toEqual(head);
  });

  it('are served locally when this node is the leader', async () => {
    const { state, one } = cluster();
    state.leader = 'one';
    expect(await one.open(HEAD, 0)).toBe('here');
  });

  it('wait until there is a leader and it accepts connections', async () => {
    const { clock, state, one, two } = cluster();
    let way: BusStream | 'here' | undefined;
    void one.open(HEAD, 3000).then((found) => (way = found));
    await pass(clock, 1000);
    state.leader = 'two';
    await pass(clock, 1000);
    expect(way).toBeUndefined();
    two.serve(() => new Promise(() => undefined));
    await pass(clock, 200);
    expect(way).toBeDefined();
  });

  it('are refused when no leader appears in time', async () => {
    const { clock, one } = cluster();
    const opened = one.open(HEAD, 3000).catch((error: unknown) => error);
    let error: unknown;
    void opened.then((found) => (error = found));
    await pass(clock, 2900);
    expect(error).toBeUndefined();
    await pass(clock, 300);
    expect(error).toMatchObject({ kind: 'unavailable' });
  });

  it("cache the leader's identity, and look it up again when the leader does not answer", async () => {
    const { clock, state, one, two } = cluster();
    state.leader = 'two';
    const unserve = two.serve(() => new Promise(() => undefined));
    for (let i = 0; i < 50; i++) await one.open(HEAD, 0);
    expect(state.asked).toBe(1);
    unserve();
    await expect(one.open(HEAD, 0)).rejects.toMatchObject({ kind: 'unavailable' });
    state.leader = 'one';
    expect(await one.open(HEAD, 0)).toBe('here');
    await pass(clock, 1000);
    await one.open(HEAD, 0);
    expect(state.asked).toBe(3);
  });

  it.each(['', 'x', '1', 'null', '{}', JSON.stringify({ ...HEAD, remotePort: '1' })])(
    'with the header %j are refused',
    async (text) => {
      expect(decodeHead(Buffer.from(text))).toBeUndefined();
      const { state, one, two } = cluster();
      state.leader = 'two';
      let served = false;
      two.serve(() => Promise.resolve(void (served = true)));
      const way = (await one.open(JSON.parse('{"listener":1}') as ConnectionHead, 0)) as BusStream;
      await expect(way.read()).rejects.toMatchObject({ kind: 'unavailable' });
      expect(served).toBe(false);
    },
  );
});
