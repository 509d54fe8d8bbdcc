import { describe, expect, it } from 'vitest';
import { ManualClock } from '../clock.ts';
import { nextTurn } from '../turn.ts';
import { MemoryAccount } from './account.ts';
import { POOL_LIMITS } from './connection-pool.ts';
import { Holder } from './holder.ts';
import { storedShareBytes } from './stored-share.ts';

const MIB = 2 ** 20;

function open() {
  const clock = new ManualClock();
  const account = new MemoryAccount(clock, { stored: Infinity, requests: Infinity, connections: 64 * MIB });
  const connect = (id: string, unsentBytes: number) => {
    const socket = { unsentBytes, sentBytes: 0, isDestroyed: false };
    const line = {
      peer: '',
      sentBytes: () => socket.sentBytes,
      destroy: () => void (socket.isDestroyed = true),
    };
    const holder = new Holder(account.connections, line);
    holder.id = id;
    holder.addBuffer(() => socket.unsentBytes);
    holder.measureOutput();
    return { socket, holder };
  };
  const pass = async (ms: number, eachAudit?: () => void) => {
    for (let passed = 0; passed <= ms; passed += POOL_LIMITS.auditMs) {
      eachAudit?.();
      clock.advance(POOL_LIMITS.auditMs);
      await nextTurn();
      await nextTurn();
    }
  };
  const actions = () => account.recentActions.map(({ action, name }) => `${action} ${name}`);
  return { clock, pool: account.connections, connect, pass, actions };
}

describe('the memory of connections', () => {
  it('pauses only the connection that does not read, until it does', async () => {
    const { connect, pass, actions, pool } = open();
    const { socket, holder } = connect('stalled', 40 * MIB);
    expect([holder.allowance(), connect('fast', 0).holder.allowance(10 * MIB)]).toEqual([0, MIB]);
    const allowed = holder.whenAllowed();
    await pass(5000);
    expect(actions()).toEqual(['paused stalled']);
    socket.unsentBytes = 0;
    holder.measureOutput();
    await allowed;
    await pass(0);
    expect([pool.heldBytes, pool.holders.size]).toEqual([0, 0]);
  });

  it('closes the largest stalled connections, and no more than needed', async () => {
    const { connect, pass, actions, pool } = open();
    const clients = [5, 40, 10, 20].map((size) => connect(String(size), size * MIB));
    const { holder } = connect('fast', 0);
    expect([holder.allowance(100), holder.allowance(MIB)]).toEqual([POOL_LIMITS.smallBytes, 0]);
    await Promise.all([holder.whenAllowed(MIB), pass(POOL_LIMITS.stalledMs)]);
    expect(actions()).toEqual(['closed 40', 'closed 20']);
    expect(clients.map(({ socket }) => socket.isDestroyed)).toEqual([false, true, false, true]);
    expect(pool.heldBytes).toBe(15 * MIB);
  });

  it('audits many small holders less often, but not once memory is short', async () => {
    const { connect, pass, actions, pool } = open();
    const small = Array.from({ length: 1000 }, (_, at) => connect(String(at), 1));
    await pass(0);
    for (const { socket } of small.slice(1)) socket.unsentBytes = 0;
    await pass(POOL_LIMITS.auditMsMax / 2);
    expect(pool.heldBytes).toBe(1000);
    connect('stalled', 100 * MIB);
    await pass(POOL_LIMITS.urgentStalledMs + POOL_LIMITS.auditMs);
    expect([actions(), pool.heldBytes]).toEqual([['closed stalled'], 1]);
  });

  it('closes nobody while one client reads a message that is larger than the limit', async () => {
    const { connect, pass, actions } = open();
    const { socket } = connect('reader', 128 * MIB);
    connect('idle', MIB);
    await pass(5000, () => (socket.sentBytes += MIB));
    expect(actions()).toEqual([]);
  });

  it('does not blame a client for a pause of the broker', async () => {
    const { clock, connect, pass, actions } = open();
    connect('reader', 70 * MIB);
    await pass(0);
    clock.advance(5000);
    await pass(0);
    expect(actions()).toEqual([]);
  });

  it('tells a client with too large a transaction why it is closed, and releases that once', async () => {
    const { connect, pass, pool } = open();
    const { socket, holder } = connect('transaction', 0);
    let reason = '';
    holder.sayWhy = (text) => (reason = text);
    holder.charge('transactions', 90 * MIB);
    await pass(0);
    expect([reason, socket.isDestroyed]).toEqual([expect.stringContaining('MEMORY_MAX_BYTES'), false]);
    holder.release('transactions', 90 * MIB);
    await pass(POOL_LIMITS.lingerMs);
    expect([pool.heldBytes, socket.isDestroyed]).toEqual([0, true]);
  });

  it('shares the room among reads that begin together', async () => {
    const { connect } = open();
    const read = () => connect('', 0).holder.readWithin(50 * MIB, async (bytes) => bytes);
    const sizes = await Promise.all(Array.from({ length: 50 }, read));
    expect(sizes.reduce((sum, bytes) => sum + bytes)).toBeLessThan(64 * MIB);
    expect(await read()).toBe(sizes[0]);
  });
});

it.each([1, 20, 1000])('stops %i growing resources before the stored state is at its limit', (count) => {
  let bytes = 0;
  while (bytes <= storedShareBytes(bytes * count, 128 * MIB)) bytes += 1024;
  expect(bytes * count).toBeGreaterThan(112 * MIB);
  expect(bytes * count).toBeLessThan(126 * MIB);
});
