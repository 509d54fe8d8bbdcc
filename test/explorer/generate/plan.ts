import type { KnownFault } from '../known-faults.ts';
import { assume, Undetermined } from '../model/copy.ts';
import { KINDS } from '../model/kinds/index.ts';
import { Model } from '../model/model.ts';
import { isTightQueue, TIGHT_MQTT_MESSAGES } from '../model/routes/room.ts';
import { predict } from '../model/steps.ts';
import type { Setup, Step } from '../script.ts';

const MINUTES_MAX = 3 * 24 * 60;

/** Collects the steps whose results the model can predict. It needs no broker. */
export class Plan {
  readonly steps: Step[] = [];
  /** The number of stored messages after each step. */
  readonly backlogs: number[] = [];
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
      const { model } = this;
      assume(model.now < MINUTES_MAX, 'no default retention ends');
      assume(
        model
          .all()
          .every((one) => !isTightQueue(one, model) || model.copies(one).length <= TIGHT_MQTT_MESSAGES),
        'no client overfills a subscriber',
      );
      assume(!this.#faults.some((fault) => fault.avoids?.(this.model, step)), 'no known fault strikes');
      this.steps.push(JSON.parse(JSON.stringify(step)));
      this.backlogs.push(model.all().reduce((sum, one) => sum + model.copies(one).length, 0));
      return true;
    } catch (error) {
      if (!(error instanceof Undetermined)) throw error;
      this.model = new Model(KINDS, this.model.setup);
      for (const earlier of this.steps) predict(this.model, earlier);
      return false;
    }
  }
}
