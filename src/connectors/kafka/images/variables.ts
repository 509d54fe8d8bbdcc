import type { Environment } from '../../../input/files/variables.ts';
import type { ForeignValue } from '../../kit/foreign-settings.ts';

/** Only a broker's container has one of these. */
const BROKER_SIGNS =
  /^KAFKA_(CFG_.+|(ADVERTISED_)?LISTENERS|ADVERTISED_HOST_NAME|ZOOKEEPER_CONNECT|PROCESS_ROLES|ENABLE_KRAFT)$/;

/** The `KAFKA_*` variables by their names without the prefix, and what has been made of them so far. */
export class Variables {
  readonly values: ForeignValue[] = [];
  readonly warnings: string[] = [];
  /** Whether they are meant for a broker. Otherwise they may be those of a client, in a developer's shell. */
  readonly isForBroker: boolean;
  readonly isForBitnami: boolean;
  readonly #entries = new Map<string, { readonly variable: string; readonly text: string }>();
  readonly #taken = new Set<string>();

  constructor(environment: Environment) {
    // Kubernetes sets KAFKA_PORT=tcp://10.0.0.1:9092 for a Service named `kafka`.
    const set = Object.entries(environment)
      .map(([variable, text = '']) => ({ variable, text: text.trim().replace(/^(["'])([^"']*)\1$/, '$2') }))
      .filter(
        ({ variable, text }) => variable.startsWith('KAFKA_') && text !== '' && !/^tcp:\/\//.test(text),
      );
    for (const entry of set) {
      const name = entry.variable.replace(/^KAFKA_(CFG_)?/, '').toUpperCase();
      if (!this.#entries.has(name) || entry.variable.startsWith('KAFKA_CFG_')) this.#entries.set(name, entry);
    }
    this.isForBroker = set.some(({ variable }) => BROKER_SIGNS.test(variable));
    this.isForBitnami =
      set.some(({ variable }) => variable.startsWith('KAFKA_CFG_')) ||
      'ALLOW_PLAINTEXT_LISTENER' in environment;
  }

  /** The names that nothing has taken yet. */
  get rest(): readonly string[] {
    return [...this.#entries.keys()].filter((name) => !this.#taken.has(name));
  }

  take(name: string): string | undefined {
    this.#taken.add(name);
    return this.#entries.get(name)?.text;
  }

  /** The items of a comma-separated value. */
  takeList(name: string, separator: string | RegExp = ','): string[] {
    return (this.take(name) ?? '')
      .split(separator)
      .map((item) => item.trim())
      .filter((item) => item !== '');
  }

  /** Gives a setting of the connector its value. The first value for a setting wins. */
  set(setting: string, name: string, value: unknown, variable = this.#variableOf(name)): void {
    const key = `connectors.kafka.${setting}`;
    if (!this.values.some((one) => one.key === key)) this.values.push({ key, variable, value });
  }

  warn(name: string, text: string): void {
    this.warnings.push(`${this.#variableOf(name)}: ${text}`);
  }

  /** For a variable that guards Kafka's ports and has no effect here. */
  close(name: string, reason: string): void {
    this.set('enable', name, false);
    this.warn(name, `${reason}. So Kafka stays closed, unless CONNECTORS_KAFKA_ENABLE is set`);
  }

  #variableOf(name: string): string {
    return this.#entries.get(name)?.variable ?? `KAFKA_${name}`;
  }
}
