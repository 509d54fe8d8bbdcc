import { createSecureContext } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { FIGURES, timedRun } from '../../bench/harness/figures.ts';
import { Fleet } from '../../bench/production/fleet.ts';
import { QUEUES, type Protocol, type Receiver } from '../../bench/production/shape.ts';

/** Sends one message from each publisher to a server that confirms all, and delivers message 7 this many times. */
async function sendOnce(copies: number): Promise<Fleet> {
  const receivers = new Map<string, Receiver>();
  const close = (): void => undefined;
  const protocol: Protocol = {
    create: async () => undefined,
    consumer: async (_endpoint, name, receiver) => {
      receivers.set(name, receiver);
      return { close };
    },
    publisher: async (_endpoint, name) => ({
      close,
      publish: async (sequence) => {
        for (let copy = 0; copy < (sequence === 7 ? copies : 1); copy++)
          receivers.get(name)!.receive(sequence);
      },
    }),
  };
  const fleet = new Fleet(0);
  await fleet.connect(protocol, { port: 0, tls: createSecureContext() });
  await fleet.sendAtFullRate(0);
  return fleet;
}

describe("the benchmark's rows in the shape of production", () => {
  it('count a message from each publisher', async () => {
    expect((await sendOnce(1)).endTurn()).toMatchObject({ confirmed: QUEUES, received: QUEUES, lost: 0 });
  });

  it('fail if a confirmed message does not arrive', async () => {
    await expect(sendOnce(0)).rejects.toThrow('500 were confirmed, and 1 of those did not arrive');
  });

  it('fail if a message arrives twice', async () => {
    const fleet = await sendOnce(2);
    expect(() => fleet.endTurn()).toThrow(/repeated/);
  });

  it.each([
    [{ main: 0.25, others: [0.125] }, 250, 4000],
    [{ main: 0.25, others: [0.5, 0.125] }, 250, 2000],
  ])('estimate the rate from the busiest of the threads %j', (threadCores, mainMicros, rate) => {
    const phase = { ...timedRun('full rate', 1000).phases[0]!, perSecond: 1000, threadCores };
    expect([FIGURES.mainCpu.of(phase), FIGURES.threadLimit.of(phase)]).toEqual([mainMicros, rate]);
  });
});
