import type { Log, LogFields } from '../../../base/log.ts';
import { BoundedRegex, REGEX_LIMITS } from '../../../base/regex/bounded-regex.ts';
import { StepBudget, StepLimitError } from '../../../base/step-budget.ts';

/** The PCRE pattern of a stored policy or permission. It logs one warning if it cannot be matched as written. */
export class StoredPattern {
  readonly #regex: BoundedRegex;
  #warn: ((message: string, reason: string) => void) | undefined;

  /** `logFields` names the policy or permission in the warning. */
  constructor(source: string, log: Log, logFields: LogFields) {
    this.#regex = new BoundedRegex(source, '', 'pcre');
    this.#warn = (message, reason) => {
      this.#warn = undefined;
      log.warn(message, { ...logFields, reason });
    };
    const { problem, unsupported } = this.#regex;
    if (problem !== undefined)
      this.#warn('An AMQP pattern is too complex and matches nothing. Simplify it', problem);
    else if (unsupported !== undefined)
      this.#warn('An AMQP pattern may not match what it does in RabbitMQ. Rewrite it', unsupported.message);
  }

  /** False if the name does not match, or if deciding exceeds the budget. */
  test(name: string, budget = new StepBudget(REGEX_LIMITS.matchSteps)): boolean {
    try {
      return this.#regex.testWithin(name, budget);
    } catch (caught) {
      if (!(caught instanceof StepLimitError)) throw caught;
      this.#warn?.(
        'An AMQP pattern exceeded its step limit and counts as not matching. Simplify it',
        `for '${name}', ${caught.message}`,
      );
      return false;
    }
  }
}
