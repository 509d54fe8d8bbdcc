import { expect, it } from 'vitest';
import { nextTurn } from '../../../base/turn.ts';
import type { Report } from './calls.ts';
import { Reports } from './reports.ts';

const IDS = ['runner', 'viewer'] as const;

/** Two nodes, of which one runs a shovel. Each has its own copy of the list of nodes. */
function start() {
  const shovel = { state: 'running' };
  const join = (self: string, shovels: Record<string, object>) => {
    const request = async (to: string, _service: unknown, body: Buffer): Promise<Buffer> => {
      const [name, report] = JSON.parse(body.toString()) as [string, Report];
      const { reports } = to === 'runner' ? runner : viewer;
      if (name === 'report') reports.take(self, report);
      else await reports.sendTo(self, reports.own());
      return Buffer.from('null');
    };
    const peers = { request, members: () => IDS, resourceAlarms: () => [] };
    const nodes = { self, listed: [...IDS] as string[], peers };
    const parts = { limits: { isEmpty: true }, shovelStatuses: () => shovels };
    return { nodes, shovels, reports: new Reports(nodes as never, parts as never) };
  };
  const runner: ReturnType<typeof join> = join('runner', { mover: shovel });
  const viewer: ReturnType<typeof join> = join('viewer', {});
  const tick = async () => {
    for (const { reports } of [runner, viewer]) {
      reports.send();
      await nextTurn();
    }
  };
  return { shovel, runner, viewer, tick, shown: () => viewer.reports.shovelStatus('mover')?.state };
}

it("gets a node's report again that arrived before that node was on its list", async () => {
  const { viewer, tick, shown } = start();
  viewer.nodes.listed = ['viewer'];
  await tick();
  viewer.nodes.listed = [...IDS];
  await tick();
  expect(shown()).toBe('running');
});

it('replaces a report that it has given as an answer, although the next one equals the last that it sent', async () => {
  const { shovel, runner, viewer, tick, shown } = start();
  await tick();
  shovel.state = 'starting';
  viewer.reports.take('runner', structuredClone(runner.reports.answerTo('viewer')));
  shovel.state = 'running';
  await tick();
  expect(shown()).toBe('running');
});

it('replaces a report that it has sent to a node which was not on its list yet, even by an empty one', async () => {
  const { runner, tick, shown } = start();
  runner.nodes.listed = ['runner'];
  await tick();
  await tick();
  expect(shown()).toBe('running');
  delete runner.shovels['mover'];
  runner.nodes.listed = [...IDS];
  await tick();
  expect(shown()).toBeUndefined();
});
