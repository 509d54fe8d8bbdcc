/* A flow checks its own messages and leaves nothing behind, so the model only says when it has a single right result. */
import type { Course, Flow } from '../flow-script.ts';
import { subjectOf } from '../flows/changes/change.ts';
import { SETTINGS } from '../flows/changes/settings.ts';
import { LEAVERS } from '../flows/departure.ts';
import { FLOW_SETTINGS } from '../flows/setups.ts';
import { WAYS } from '../flows/ways/index.ts';
import type { Setup } from '../script.ts';
import { assume } from './copy.ts';
import type { Model } from './model.ts';

const has = ({ settings = {} }: Setup, name: keyof typeof FLOW_SETTINGS): boolean =>
  Object.entries(FLOW_SETTINGS[name]).every(([variable, value]) => settings[variable] === value);

function assumeCourse({ way }: Course, setup: Setup): void {
  const { needs } = WAYS[way]!;
  assume(needs !== 'clock' || !setup.isCluster, 'the broker has a test clock');
  assume(needs !== 'bridge' || has(setup, 'bridged') || has(setup, 'alarm'), 'the bridge is on');
}

export function assumeFlow({ setup, resources }: Model, flow: Flow): void {
  assume(resources.size === 0, 'a flow has the clock and the limits to itself');
  if (flow.is === 'squeeze' || flow.is === 'fanOut') assumeCourse(flow, setup);
  if (flow.is === 'squeeze' && flow.limit === 'alarm')
    assume(has(setup, 'alarm') && !setup.isCluster, 'the ballast and the way share one memory limit');
  if (flow.is === 'plannedMove')
    assume(setup.isCluster && has(setup, 'roomy'), 'clients stay with their node');
  if (flow.is === 'departure')
    assume(!LEAVERS[flow.via]!.mayBeRefused || !has(setup, 'throttled'), 'no rate refuses a message');
  if (flow.is === 'change')
    assume(!setup.isCluster || !subjectOf(flow.setting).needsClock, 'the broker has a test clock');
  if (flow.is === 'change' && flow.state === 'held')
    assume(!setup.isCluster || !SETTINGS[flow.setting]!.reopenedBy, 'no lock has to expire in real time');
}
