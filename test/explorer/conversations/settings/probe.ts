/* The broker's settings that affect messages. Each probe sets some, and fails if the broker behaves as it does without them. */
import { setting, type Conversation, type Talk } from '../talk.js';

export interface Probe {
  /** Environment variables of the broker. */
  readonly settings: Readonly<Record<string, string | number | boolean | object>>;
  run(t: Talk): Promise<void>;
}

export const probe = (settings: Probe['settings'], run: Probe['run']): Probe => ({ settings, run });

export function environmentFor(probes: readonly Probe[]): Record<string, string> {
  const entries = probes.flatMap(({ settings }) => Object.entries(settings));
  return Object.fromEntries(
    entries.map(([name, value]) => [name, typeof value === 'object' ? JSON.stringify(value) : String(value)]),
  );
}

/** A conversation whose probes share a broker, because a start costs more than all of them. */
export function sharingBroker(name: string, probes: readonly Probe[]): Conversation {
  const environment = environmentFor(probes);
  const conversation = async (outer: Talk): Promise<void> => {
    const t = outer.withOwnBroker(environment);
    await t.start();
    for (const [i, one] of probes.entries()) await one.run(t.named(`${t.name}-${i}`));
    await outer.world.removeSpare();
  };
  const sets = Object.keys(environment).map((variable) => `setting ${variable}`);
  return setting(Object.defineProperty(conversation, 'name', { value: name }), sets);
}
