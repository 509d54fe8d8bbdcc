import * as v from 'valibot';
import type { Terminal } from './output.js';

/** The optional `warnings` field of an API response. */
export const warningsField = { warnings: v.optional(v.array(v.string()), []) };

/** Prints the broker's warnings on standard error. A command that makes many requests prints each warning once. */
export class Warnings {
  readonly #terminal: Terminal;
  readonly #printed = new Set<string>();

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  print(warnings: readonly string[]): void {
    for (const warning of warnings) {
      if (!this.#printed.has(warning)) this.#terminal.error(`polymq: warning: ${warning}\n`);
      this.#printed.add(warning);
    }
  }

  /** The `warnings` field for `--json`; absent when there were none. */
  get json(): { readonly warnings?: readonly string[] } {
    return this.#printed.size === 0 ? {} : { warnings: [...this.#printed] };
  }
}
