import type { KnownFault } from '../known-faults.js';
import { assume, Undetermined } from '../model/copy.js';
import { KINDS } from '../model/kinds/index.js';
import { Model } from '../model/model.js';
import { predict } from '../model/steps.js';
import type { Setup, Step } from '../script.js';

/** Collects the steps whose results the model can predict. It needs no broker. */
export class Plan {
  readonly steps: Step[] = [];
  model: Model;
  readonly #faults: readonly KnownFault[];

  constructor(setup: Setup, faults: readonly KnownFault[]) {
    this.model = new Model(KINDS, setup);
    this.#faults = faults;
  }

  /** Returns whether the step was added. */
  add(step: Step): boolean {
    try {
      predict(this.model, step);
      assume(!this.#faults.some((fault) => fault.avoids?.(this.model, step)), 'no known fault strikes');
      this.steps.push(JSON.parse(JSON.stringify(step)));
      return true;
    } catch (error) {
      if (!(error instanceof Undetermined)) throw error;
      this.model = new Model(KINDS, this.model.setup);
      for (const earlier of this.steps) predict(this.model, earlier);
      return false;
    }
  }
}
