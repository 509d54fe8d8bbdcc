import { expect, it } from 'vitest';
import type { Member } from '../contract.ts';
import { ControllerReach } from './controller-reach.ts';
import { aboutOf } from './reports.ts';

const OWNS = [{ partition: 0, epoch: 1, leaseAgeMs: 0, letters: 0, isLarge: false }];
const heartbeatOf = (id: string): Member => ({ id, about: aboutOf({ takes: 3, owns: OWNS, follows: [] }) });

it('counts a node as cut off only from a leader that goes on sending heartbeats', () => {
  const reach = new ControllerReach();
  const last = heartbeatOf('dead');
  for (let polls = 0; polls < 100; polls++) reach.poll([last]);
  expect(reach.isCutOff).toBe(false);
  reach.poll([heartbeatOf('next')]);
  expect(reach.isCutOff).toBe(false);
  for (let polls = 0; polls < 100; polls++) reach.poll([heartbeatOf('next')]);
  expect(reach.isCutOff).toBe(true);
  reach.poll([]);
  expect(reach.isCutOff).toBe(false);
});
