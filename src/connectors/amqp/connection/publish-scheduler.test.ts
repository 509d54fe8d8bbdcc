import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { nextTurn } from '../../../base/turn.ts';
import { AMQP_LIMITS } from '../config.ts';
import { PublishScheduler } from './publish-scheduler.ts';
import { inputOf } from '../../../transport/net/connection-input.ts';

const TICK_BYTES = AMQP_LIMITS.publishBytesPerTick;

function client(scheduler = new PublishScheduler()) {
  const socket = new PassThrough().resume();
  return { socket, publish: (bytes: number) => scheduler.count(inputOf(socket), bytes) };
}

describe('the publish scheduler', () => {
  it('resumes one waiting publisher in each iteration, in the order they came', async () => {
    const scheduler = new PublishScheduler();
    const clients = [client(scheduler), client(scheduler), client(scheduler)];
    const paused = () => clients.map(({ socket }) => socket.isPaused());
    for (const { publish } of clients) publish(TICK_BYTES);
    expect(paused()).toEqual([true, true, true]);
    await nextTurn();
    expect(paused()).toEqual([false, true, true]);
    clients[0]!.publish(TICK_BYTES);
    await nextTurn();
    expect(paused()).toEqual([true, false, true]);
    await nextTurn();
    await nextTurn();
    expect(paused()).toEqual([false, false, false]);
  });

  it('never pauses a client that stays below its share in each iteration', async () => {
    const { socket, publish } = client();
    for (let i = 0; i < 5; i++) {
      publish(TICK_BYTES / 2);
      expect(socket.isPaused()).toBe(false);
      await nextTurn();
    }
  });

  it('does not report a waiting client as blocked, and keeps a blocked one paused when its wait ends', async () => {
    const { socket, publish } = client();
    publish(TICK_BYTES);
    expect(inputOf(socket).reasons).toEqual(['publish-turn']);
    inputOf(socket).waitFor('resource-alarm');
    await nextTurn();
    expect(socket.isPaused()).toBe(true);
    inputOf(socket).waitFor(undefined);
    expect(socket.isPaused()).toBe(false);
  });
});
