import type { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { MemoryStream } from '../../../test/support/amqp10/memory-stream.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { SHARED_PORT_LIMITS } from './shared-port.ts';
import { TcpListener } from './tcp-listener.ts';

function sharedListener(connectionsMax = 0) {
  const clock = new ManualClock();
  const taken: [string, Promise<string>][] = [];
  const take = (taker: string, socket: Socket) => {
    taken.push([taker, text(socket.pause()).catch(() => '')]);
    return { drain: () => undefined, destroy: () => void socket.destroy() };
  };
  const listener = new TcpListener({
    host: '127.0.0.1',
    port: 0,
    connectionsMax,
    clock,
    log: silentLog,
    guests: [{ firstBytes: ['ABC1', 'GET '], admit: (socket) => take('guest', socket) }],
    accept: (socket) => take('own', socket),
  });
  const connect = (): MemoryStream => {
    const [near, far] = MemoryStream.pair();
    listener.admit(far as unknown as Socket);
    return near;
  };
  return { clock, taken, listener, connect };
}

describe('a shared port', () => {
  it.each([
    [['ABC1 and more'], 'guest'],
    [['A', 'BC', '1', 'rest'], 'guest'],
    [['GET /'], 'guest'],
    [['AB', 'C0'], 'own'],
    [['X'], 'own'],
  ])('gives all bytes of %j to the %s connector', async (pieces, taker) => {
    const { taken, connect } = sharedListener();
    const client = connect();
    for (const piece of pieces) {
      client.write(piece);
      await nextTurn();
    }
    client.end();
    expect([taken.length, taken[0]?.[0], await taken[0]?.[1]]).toEqual([1, taker, pieces.join('')]);
  });

  it("counts only its own connections for its connector's limit", async () => {
    const { taken, listener, connect } = sharedListener(1);
    for (const first of ['ABC1', 'X', 'X', 'ABC1']) {
      connect().write(first);
      await nextTurn();
    }
    expect(taken.map(([taker]) => taker)).toEqual(['guest', 'own', 'guest']);
    expect([listener.connections, listener.refusedConnections]).toEqual([1, 1]);
  });

  it('limits connections that show no protocol in number and time, and closes them at a stop', async () => {
    const { clock, listener, connect } = sharedListener();
    const clients = Array.from({ length: SHARED_PORT_LIMITS.undecidedMax + 1 }, connect);
    expect(clients.filter(({ destroyed }) => destroyed)).toHaveLength(1);
    clock.advance(SHARED_PORT_LIMITS.silenceMs);
    await nextTurn();
    const late = connect();
    expect([clients.every(({ destroyed }) => destroyed), late.destroyed]).toEqual([true, false]);
    await listener.stop();
    expect(late.destroyed).toBe(true);
  });
});
