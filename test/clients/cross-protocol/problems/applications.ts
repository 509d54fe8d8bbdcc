/*
 * What every client library must show with its default settings. An application's handler does what a message's body says: it returns
 * for `ok`, throws for `fail`, and never returns for `hang`.
 */
import { expect } from 'vitest';
import type { Client } from '../../../support/uniform-clients/client.ts';
import type { Problem, Scene } from './scene.ts';

export type Order = 'ok' | 'fail' | 'hang';

export const PATIENTLY = { timeout: 60_000, interval: 20 };

export const orders = (body: Order, count: number) => Array.from({ length: count }, () => ({ body }));

/** Nothing that could lose a message or abort a job may be advised without proof. */
export function expectHarmless(problems: readonly Problem[]): void {
  for (const { advice, action } of problems) {
    expect(advice).not.toMatch(/reset|skip|discard|delete|purge|close/i);
    expect(['close-connection', 'reset-offsets']).not.toContain(action);
  }
}

export interface QueueOfApplication {
  readonly scene: Scene;
  readonly channel: string;
  readonly sender: Pick<Client, 'send'>;
}

export async function countOf(
  { scene, channel }: Omit<QueueOfApplication, 'sender'>,
  event: string,
): Promise<number> {
  const path = `queues/${encodeURIComponent(channel)}`;
  return (await scene.api.call<Record<string, number>>('GET', path))[event]!;
}

export async function finishOrders(queue: QueueOfApplication, count: number): Promise<void> {
  const before = await countOf(queue, 'acknowledged');
  await queue.sender.send(queue.scene.name, orders('ok', count));
  await expect.poll(() => countOf(queue, 'acknowledged'), PATIENTLY).toBe(before + count);
}

/** Six minutes in which the application finishes all that it gets. */
export async function expectHealthy(queue: QueueOfApplication): Promise<void> {
  expect(await queue.scene.steps(10, () => finishOrders(queue, 3))).toEqual([]);
}

/** The application fails on every message. That is one problem, which blames no message. */
export async function expectFailingOnAll(queue: QueueOfApplication): Promise<void> {
  const { scene, sender } = queue;
  const before = await countOf(queue, 'returned');
  await sender.send(scene.name, orders('fail', 5));
  let returned = before;
  const seen: (readonly Problem[])[] = [];
  for (let step = 0; step < 5; step++) {
    // Some libraries leave a failed message to its lease, which ends during the step.
    await expect
      .poll(
        async () => (await countOf(queue, 'returned')) - returned + (await countOf(queue, 'inFlight')),
        PATIENTLY,
      )
      .toBeGreaterThan(1);
    seen.push(await scene.step());
    returned = await countOf(queue, 'returned');
  }
  expect(seen.at(-1)).toMatchObject([
    {
      code: 'consumer-stalled',
      message: expect.stringContaining('have come back and none was acknowledged'),
    },
  ]);
  expectHarmless(seen.flat());
}
