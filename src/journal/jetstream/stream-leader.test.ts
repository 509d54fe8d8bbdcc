import { PermissionViolationError, type NatsConnection } from '@nats-io/transport-node';
import { describe, expect, it, vi } from 'vitest';
import { passTime } from '../../../test/support/harness/finish.ts';
import { ManualClock } from '../../base/clock.ts';
import { keepLeaderPlaced } from './placement.ts';
import { StreamLeader } from './stream-leader.ts';

/** A stream on the servers `own`, `other` and `third`, seen through `own`. */
function rig() {
  const clock = new ManualClock();
  const pass = (ms: number) => passTime(clock, ms, ms > 1_000 ? 250 : 5);
  const stream = { leader: 'other', since: clock.now() - 60_000, lag: 0, isDenied: false, ownMessages: 5 };
  const stepDowns: string[] = [];
  const info = (): object => ({
    ts: new Date(clock.now()).toISOString(),
    state: { messages: stream.leader === 'own' ? stream.ownMessages : 5 },
    cluster: {
      leader: stream.leader,
      leader_since: new Date(stream.since).toISOString(),
      replicas: [{ name: 'own', active: 1, current: stream.lag === 0, lag: stream.lag }],
    },
  });
  const request = async (subject: string, body: string) => {
    if (subject.includes('INFO')) return { json: info };
    const { preferred } = JSON.parse(body).placement;
    stepDowns.push(preferred);
    if (stream.isDenied)
      throw new Error('denied', { cause: new PermissionViolationError('', 'publish', subject) });
    Object.assign(stream, { leader: preferred, since: clock.now() });
    return { json: () => ({ success: true }) };
  };
  const nc = { info: { server_name: 'own' }, request } as unknown as NatsConnection;
  const leader = new StreamLeader({ nc, name: 'stream', clock });
  const place = () => keepLeaderPlaced({ placeLeader: () => leader.place() }, clock);
  return { stream, stepDowns, leader, place, clock, pass };
}

describe("a stream's NATS leader", () => {
  it("moves to this node's server once, when that has caught up", async () => {
    const { stream, stepDowns, place, pass } = rig();
    stream.lag = 1_000;
    place();
    await pass(60_000);
    expect(stepDowns).toEqual([]);
    stream.lag = 0;
    await pass(600_000);
    expect(stepDowns).toEqual(['own']);
  });

  it('stays during the first second of a take-over', async () => {
    const { stepDowns, place, pass } = rig();
    place();
    await pass(1_000);
    expect(stepDowns).toEqual([]);
  });

  it('moves between two publishes', async () => {
    const { stream, stepDowns, leader, pass } = rig();
    const answer = Promise.withResolvers<number>();
    void leader.publish(() => answer.promise);
    void leader.place();
    await pass(10);
    const next = leader.publish(async () => (stream.leader === 'own' ? 2 : -1));
    expect(stepDowns).toEqual([]);
    answer.resolve(1);
    await pass(100);
    expect(await next).toBe(2);
  });

  it('returns from a replica that lacks messages, and is tried there ever more rarely', async () => {
    const { stream, stepDowns, place, pass } = rig();
    stream.ownMessages = 4;
    place();
    await pass(600_000);
    expect(stream.leader).toBe('other');
    expect(stepDowns.filter((server) => server === 'own')).toHaveLength(7);
  });

  it('stays without the permission', async () => {
    const { stream, stepDowns, place, pass } = rig();
    stream.isDenied = true;
    place();
    await pass(600_000);
    expect(stepDowns).toHaveLength(1);
  });

  it('ends the wait for an unanswered publish when it changes, and not before', async () => {
    const { stream, leader, clock, pass } = rig();
    const failed = vi.fn();
    leader.publish(() => new Promise(() => undefined)).catch(failed);
    await pass(1_000);
    expect(failed).not.toHaveBeenCalled();
    Object.assign(stream, { leader: 'third', since: clock.now() });
    await pass(200);
    expect(failed).toHaveBeenCalledWith(expect.objectContaining({ failure: 'unknown' }));
  });
});
