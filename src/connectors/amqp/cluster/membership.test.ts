import { expect, it, vi } from 'vitest';
import { Membership } from './membership.js';

it('lists a returning node only when it has seen that it was unlisted', async () => {
  const answers = new Map([['returning', true]]);
  const nodes = {
    self: 'leader',
    listed: ['leader', 'returning'],
    peers: { members: () => ['leader', 'returning', 'starting'] },
    ask: async (node: string) => answers.get(node) ?? Promise.reject(new Error('It has no bus yet')),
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
