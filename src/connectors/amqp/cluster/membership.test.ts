import { expect, it, vi } from 'vitest';
import { Membership } from './membership.ts';

const answerOf = async (isListed: boolean | undefined, failure: string): Promise<Buffer> =>
  isListed === undefined ? Promise.reject(new Error(failure)) : Buffer.from(String(isListed));

it('lists a returning node only when it has seen that it was unlisted', async () => {
  const answers = new Map([['returning', true]]);
  const nodes = {
    self: 'leader',
    listed: ['leader', 'returning'],
    peers: {
      members: () => ['leader', 'returning', 'starting'],
      request: (node: string) => answerOf(answers.get(node), 'It has no bus yet'),
    },
  };
  const change = vi.fn(async ([{ value }]) => (nodes.listed = value));
  const membership = new Membership({ nodes, broker: { change } } as never);
  await membership.update();
  nodes.listed = ['leader'];
  membership.isLeading = true;
  await membership.update();
  expect(nodes.listed).toEqual(['leader', 'starting']);
  answers.set('returning', false);
  await membership.update();
  expect(nodes.listed).toEqual(['leader', 'starting', 'returning']);
});

it('lists a node that joins while the list is being written, without waiting for the next tick', async () => {
  const members = ['leader', 'first'];
  const nodes = { self: 'leader', listed: ['leader'], peers: { members: () => [...members] } };
  const stored = [];
  const change = ([{ value }]) =>
    new Promise((resolve) => stored.push(() => resolve((nodes.listed = value))));
  const membership = new Membership({ nodes, broker: { change } } as never);
  membership.isLeading = true;
  void membership.update();
  await vi.waitUntil(() => stored.length === 1);
  members.push('second');
  const updated = membership.update();
  await new Promise(setImmediate);
  stored[0]();
  await new Promise(setImmediate);
  stored[1]?.();
  await updated;
  expect(nodes.listed).toEqual(['leader', 'first', 'second']);
});

it.each([
  ['answers', true],
  ['is silent', false],
])('finds a survivor among the listed nodes that have lost their lease if one %s', async (_, answers) => {
  const nodes = {
    listed: ['away'],
    peers: {
      members: () => ['leader'],
      request: () => answerOf(answers || undefined, 'It is not connected to NATS'),
    },
  };
  expect(await new Membership({ nodes } as never).hasSurvivor()).toBe(answers);
});
