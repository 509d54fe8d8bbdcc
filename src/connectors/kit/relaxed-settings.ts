import type { Log } from '../../base/log.ts';

/** Clients choose the names in a problem. */
const PROBLEM_CHARS_MAX = 1_000;

/** Warns once for each setting of `LOG_RELAXED_SETTINGS`, when it lets a request pass that `polymq serve` would refuse. */
export class RelaxedSettings {
  readonly #unreported: Set<string>;
  readonly #log: Pick<Log, 'warn'>;

  /** `names` is a comma-separated list of variable names. */
  constructor(names: string, log: Pick<Log, 'warn'>) {
    this.#unreported = new Set(names.split(',').map((name) => name.trim()));
    this.#log = log;
  }

  /** `value` is the one that accepts the request, and `problem` is a whole sentence that names the resource. */
  warn(setting: string, value: boolean | number, problem: string): void {
    if (!this.#unreported.delete(setting)) return;
    this.#log.warn(
      `${problem.slice(0, PROBLEM_CHARS_MAX)} \`polymq serve\` refuses this unless you set ${setting}=${String(value)}.`,
      { relaxedSetting: setting },
    );
  }
}
