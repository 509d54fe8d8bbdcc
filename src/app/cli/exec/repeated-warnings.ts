import type { Log, LogFields } from '../../../base/log.ts';

/** Warnings of further kinds are all logged. */
const KINDS_MAX = 1_000;

/** Lets the first warning of each kind through, and counts the others, which would bury the output of a test run. */
export class RepeatedWarnings {
  readonly #kinds = new Set<string>();
  #leftOut = 0;

  filter(log: Log): Log {
    return {
      debug: (message, fields) => log.debug(message, fields),
      info: (message, fields) => log.info(message, fields),
      warn: (message, fields) => {
        if (this.#isRepeated(kindOf(message, fields))) this.#leftOut++;
        else log.warn(message, fields);
      },
      error: (message, fields) => log.error(message, fields),
      child: (fields) => this.filter(log.child(fields)),
    };
  }

  /** Empty if no warning was left out. */
  report(): string {
    if (this.#leftOut === 0) return '';
    const count =
      this.#leftOut === 1
        ? '1 warning like an earlier one was'
        : `${this.#leftOut} warnings like earlier ones were`;
    return `polymq: ${count} left out. --log-level info shows all.\n`;
  }

  #isRepeated(kind: string): boolean {
    if (this.#kinds.has(kind)) return true;
    if (this.#kinds.size < KINDS_MAX) this.#kinds.add(kind);
    return false;
  }
}

/** The strict point, or else the setting and the text without its quoted names and its numbers. */
function kindOf(message: string, { strictPoint, setting }: LogFields = {}): string {
  if (typeof strictPoint === 'string') return strictPoint;
  return `${typeof setting === 'string' ? setting : ''} ${message.replace(/(?<!\w)'[^']*'|"[^"]*"|\d+/g, '')}`;
}
