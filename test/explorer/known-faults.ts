/* The faults of the broker that the explorer passes over, unless it runs with `--no-exceptions`. The model itself knows nothing of them. */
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

export const KNOWN_FAULTS: readonly KnownFault[] = [];

export function excuse(faults: readonly KnownFault[], copies: readonly Copy[]): Expected[] {
  return copies.map((copy) =>
    faults.reduce((excused, fault) => ({ ...excused, ...fault.excuses?.(copy) }), copy),
  );
}
