import { expect, it, vi } from 'vitest';
import { passTime } from '../../../../test/support/harness/finish.ts';
import { ManualClock } from '../../../base/clock.ts';
import { PROBE_MS } from '../../../base/unless-lost.ts';
import { REPLY_QUEUE } from '../topology/direct-replies.ts';
import type { Reply } from './calls.ts';
import { RemoteReplies } from './remote-replies.ts';

it('sends the waiting replies as soon as a silent node answers again', async () => {
  const clock = new ManualClock();
  const node = { isSilent: true, bodies: [] as string[] };
  const request = async (_node: string, _service: unknown, body: Buffer): Promise<Buffer> => {
    const [, replies] = JSON.parse(body.toString()) as [string, readonly Reply[]];
    if (node.isSilent) return new Promise(() => undefined);
    for (const { parts = [] } of replies) node.bodies.push(Buffer.from(parts[2]!, 'base64').toString());
    return Buffer.from('[]');
  };
  const nodes = { self: 'server', listed: ['server', 'client'], peers: { clock, request } };
  const drop = vi.fn();
  const requester = new RemoteReplies(nodes as never, { events: { drop } } as never).find(
    { name: '/' } as never,
    `${REPLY_QUEUE}.secret.client`,
  )!;
  const empty = new Uint8Array(0);
  for (const text of ['lost', 'a', 'b'])
    requester.deliver({ route: empty, properties: empty, body: Buffer.from(text) });
  await passTime(clock, 5 * PROBE_MS, PROBE_MS);
  node.isSilent = false;
  await passTime(clock, PROBE_MS, PROBE_MS);
  expect(node.bodies).toEqual(['a', 'b']);
  expect(drop).toHaveBeenCalledOnce();
});
