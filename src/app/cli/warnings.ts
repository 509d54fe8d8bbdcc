import * as v from 'valibot';
import { ApiRefusal, inPath, type ApiClient } from './api-client.js';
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

/** Warns of each native channel that has the name of another protocol's resource, such as `billing` beside `sqs.billing`. */
export async function warnOfNamesakes(
  api: ApiClient,
  terminal: Terminal,
  ...channels: readonly (string | undefined)[]
): Promise<void> {
  const warnings = new Warnings(terminal);
  for (const channel of channels.filter((one) => one !== undefined)) {
    try {
      warnings.print((await api.get(v.object(warningsField), `channels/${inPath(channel)}`)).warnings);
    } catch (error) {
      // The command's own request reports a bad name or a missing permission.
      if (!(error instanceof ApiRefusal)) throw error;
    }
  }
}
