/* The faults of the broker that the explorer passes over, unless it runs with `--no-exceptions`. The model itself knows nothing of them. */
import type { Flow } from './flow-script.ts';
import type { Copy, Expected } from './model/copy.ts';
import type { Model } from './model/model.ts';
import type { Step } from './script.ts';

export interface KnownFault {
  readonly name: string;
  /** Scripts leave out the steps for which this is true. The model has already taken the step. */
  avoids?(model: Model, step: Step): boolean;
  /** What to expect of this message instead. */
  excuses?(copy: Copy): Partial<Expected> | false;
}

/** Leaves out the flows of one kind for which `test` is true. */
function inFlows<Is extends Flow['is']>(
  name: string,
  is: Is,
  test: (flow: Flow<Is>, model: Model) => boolean,
): KnownFault {
  return {
    name,
    avoids: (model, step) => step.do === 'flow' && step.is === is && test(step as Flow<Is>, model),
  };
}

export const KNOWN_FAULTS: readonly KnownFault[] = [
  inFlows(
    'hand-over-reorders',
    'turns',
    ({ queue }, { setup }) => setup.isCluster && queue.endsWith('-single'),
  ),
  inFlows('planned-move-loses-acks', 'plannedMove', ({ consumers }) => consumers.includes('pubsub-stream')),
];

export function excuse(faults: readonly KnownFault[], copies: readonly Copy[]): Expected[] {
  return copies.map((copy) =>
    faults.reduce((excused, fault) => ({ ...excused, ...fault.excuses?.(copy) }), copy),
  );
}
