import type { Environment } from '../../../input/files/variables.ts';
import type { ForeignValue } from '../../kit/foreign-settings.ts';
import type { ConfigEntry } from './config-files.ts';

/** RabbitMQ's settings by their names in `rabbitmq.conf`, and what has been made of them so far. */
export class Entries {
  readonly values = new Map<string, ForeignValue>();
  readonly #environment: Environment;
  readonly #warn: (text: string) => void;
  readonly #byName = new Map<string, ConfigEntry>();
  readonly #taken = new Set<ConfigEntry>();

  /** Of two entries with one name, the later counts. */
  constructor(entries: readonly ConfigEntry[], environment: Environment, warn: (text: string) => void) {
    for (const entry of entries) {
      this.#byName.delete(entry.name);
      this.#byName.set(entry.name, entry);
    }
    this.#environment = environment;
    this.#warn = warn;
  }

  /** Those that nothing has taken yet, in the order in which they override each other. */
  get rest(): readonly ConfigEntry[] {
    return [...this.#byName.values()].filter((entry) => !this.#taken.has(entry));
  }

  find(pattern: RegExp): readonly ConfigEntry[] {
    return [...this.#byName.values()].filter(({ name }) => pattern.test(name));
  }

  /** Whoever takes an entry gives it an effect or a warning. */
  take(pattern: RegExp): readonly ConfigEntry[] {
    const found = this.find(pattern);
    for (const entry of found) this.markTaken(entry);
    return found;
  }

  markTaken(entry: ConfigEntry): void {
    this.#taken.add(entry);
  }

  set(key: string, { name, origin }: ConfigEntry, value: unknown): void {
    const variable = origin in this.#environment ? origin : `RABBITMQ_CONFIG_FILE (${name} in ${origin})`;
    this.values.set(key, { key, variable, value });
  }

  /** `text` continues a sentence that begins with the entry's name. */
  warn({ name, origin }: ConfigEntry, text: string): void {
    this.#warn(`${origin}: ${name} ${text}`);
  }
}
