import { describe, expect, it, vi } from 'vitest';
import { ManualClock, SystemClock } from '../base/clock.js';
import { silentLog } from '../base/log.js';
import { nextTurn } from '../base/turn.js';
import { ForwardedConnections } from '../cluster/connections.js';
import { LocalBus } from '../cluster/local/bus.js';
import { LocalCoordinator } from '../cluster/local/coordinator.js';
import { BrokerError } from '../core/errors.js';
import { journalNames } from '../journal/jetstream/index.js';
import { markMessage } from '../journal/jetstream/marks.js';
import { SimulatedStream, SimulatedConnection } from '../../test/support/simulated-stream.js';
import { randomFrom } from '../../test/support/random.js';
import type { Cluster } from './cluster.js';
import { Ownership, TakeOverFailed } from './ownership.js';
import { CLAIM } from './partition.js';

const clock = new SystemClock();

let nowMs = 0;
const monotonicMs = (): number => nowMs;

const done = (): Promise<void> => Promise.resolve();

/** A node whose claim nobody contests. */
function node(log = new SimulatedStream(), coordinator = new LocalCoordinator({ id: 'one' })): Ownership {
  const connection = (stream = new SimulatedStream()): SimulatedConnection =>
    new SimulatedConnection({
      stream,
      clock,
      random: randomFrom(1),
      payloadBytesMax: 4096,
    });
  const cluster: Cluster = {
    coordinator,
    connections: new ForwardedConnections({
      coordinator,
      bus: new LocalBus(),
      claim: CLAIM,
      clock,
      log: silentLog,
    }),
    bus: new LocalBus(),
    partitionCount: () => Promise.resolve(1),
    openStreams: () =>
      Promise.resolve({ names: journalNames('x', 0), stream: connection(log), checkpoints: connection() }),
    close: () => coordinator.close(),
  };
  return new Ownership({
    id: 'one',
    join: () => Promise.resolve(cluster),
    standIn: () =>
      Promise.resolve({ start: () => Promise.resolve([]), unbind: done, drain: done, stop: done }),
    minFreeBytes: 0,
    isPatient: false,
    clock,
    monotonicMs,
    log: silentLog,
  });
}

describe('a node that starts while NATS has no leader', () => {
  it('tries for a minute, and then says why it cannot', async () => {
    const manual = new ManualClock();
    const ownership = new Ownership({
      id: 'one',
      join: () => Promise.reject(new Error('JetStream system temporarily unavailable')),
      standIn: () => Promise.reject(new Error('no member')),
      minFreeBytes: 0,
      isPatient: false,
      clock: manual,
      log: silentLog,
    });
    const ended = ownership.join().catch(String);
    const beganAt = manual.now();
    while ((await Promise.race([ended, nextTurn()])) === undefined) manual.advance(500);
    expect(await ended).toContain('temporarily unavailable');
    expect(manual.now() - beganAt).toBeGreaterThan(59_000);
  });
});

describe('an owner whose connectors cannot start', () => {
  const lost = new BrokerError('unavailable', 'This node is not the leader at the moment');

  it('has failed to take over when the channels are lost by then', async () => {
    const ownership = node();
    await ownership.join();
    await ownership.waiting;
    expect(ownership.startFailure(lost)).toMatchObject({ name: 'TakeOverFailed', cause: lost });
    const told = new Error('aws cannot start: This node is not the leader at the moment', { cause: lost });
    expect(ownership.startFailure(told)).toMatchObject({ name: 'TakeOverFailed', cause: lost });
    const taken = new Error('the port is taken');
    expect(ownership.startFailure(taken)).toBe(taken);
    await ownership.release();
    expect(ownership.startFailure(lost)).toBeInstanceOf(TakeOverFailed);
  });

  it('has not, when it never was the owner', () => {
    expect(node().startFailure(lost)).toBe(lost);
  });
});

describe('an owner that cannot open the journal', () => {
  it('has failed to take over when NATS does not answer', async () => {
    const ownership = node();
    await ownership.join();
    await ownership.waiting;
    const silence = new BrokerError('unavailable', 'no answer');
    const taken = ownership.takeOver(async (journal) => {
      await journal.close();
      throw silence;
    });
    await expect(taken).rejects.toBeInstanceOf(TakeOverFailed);
    await expect(taken).rejects.toMatchObject({ cause: silence });
    await ownership.release();
  });

  it('has failed to take over when somebody with a later claim was here first', async () => {
    const log = new SimulatedStream();
    log.offer(journalNames('x', 0).mark, markMessage({ extentBytes: 4096, claim: 99, before: 0 }), {});
    const ownership = node(log);
    await ownership.join();
    await ownership.waiting;
    const taken = ownership.takeOver(() => Promise.resolve());
    await expect(taken).rejects.toBeInstanceOf(TakeOverFailed);
    await expect(taken).rejects.toThrow('A newer leader has taken over the journal');
    await ownership.release();
  });

  it('says what is wrong with it otherwise', async () => {
    const ownership = node();
    await ownership.join();
    await ownership.waiting;
    const damaged = new BrokerError('precondition', 'every checkpoint is damaged');
    const taken = ownership.takeOver(async (journal) => {
      await journal.close();
      throw damaged;
    });
    await expect(taken).rejects.toBe(damaged);
    await ownership.release();
  });
});

describe('a node that has not read the journal yet', () => {
  it('leaves the claim to one that has, until it has caught up itself', async () => {
    const coordinator = new LocalCoordinator({ id: 'one' });
    vi.spyOn(coordinator, 'members').mockReturnValue([{ id: 'two', about: { role: 'standby', lag: 0 } }]);
    const claim = vi.spyOn(coordinator, 'claim');
    const log = new SimulatedStream();
    // The first owner's mark comes only after this node has looked for one.
    vi.spyOn(SimulatedConnection.prototype, 'last').mockResolvedValueOnce(undefined);
    log.offer(journalNames('x', 0).mark, markMessage({ extentBytes: 4096, claim: 0, before: 0 }), {});
    const ownership = node(log, coordinator);
    await ownership.join();
    expect(claim).not.toHaveBeenCalled();
    await ownership.takeOver(async (journal) => {
      await journal.checkpoint();
      await journal.replay(0, () => undefined);
      await journal.close();
    });
    expect(ownership.tenure.held).toBe(true);
    await ownership.release();
  });
});

describe('a standby behind another', () => {
  it('asks for the claim only when that one has had its turn', async () => {
    const coordinator = new LocalCoordinator({ id: 'one' });
    const log = new SimulatedStream();
    log.offer(journalNames('x', 0).mark, markMessage({ extentBytes: 4096, claim: 0, before: 0 }), {});
    vi.spyOn(coordinator, 'members').mockReturnValue([{ id: 'earlier', about: { role: 'standby', lag: 0 } }]);
    const [claim, owner] = [vi.spyOn(coordinator, 'claim'), vi.spyOn(coordinator, 'owner')];
    const ownership = node(log, coordinator);
    await ownership.join();
    const taken = ownership.takeOver(async (journal) => {
      await journal.replay(0, () => undefined);
      await journal.close();
    });
    await vi.waitFor(() => expect(owner.mock.calls.length).toBeGreaterThan(1), { timeout: 10_000 });
    expect(claim).not.toHaveBeenCalled();
    nowMs += 1_000;
    await taken;
    expect(ownership.tenure.held).toBe(true);
    await ownership.release();
  });
});
