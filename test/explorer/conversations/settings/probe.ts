/* The broker's settings that affect messages. Each probe sets some, and fails if the broker behaves as it does without them. */
import { setting, type Conversation, type Talk } from '../talk.ts';

type Value = string | number | boolean | object;
/** Gives a value that contains the address of the server whose requests `Talk.requests` returns. */
type ValueAt = (serverUrl: string) => Value;

export interface Probe {
  /** Environment variables of the broker. */
  readonly settings: Readonly<Record<string, Value | ValueAt>>;
  run(t: Talk): Promise<void>;
}

export const probe = (settings: Probe['settings'], run: Probe['run']): Probe => ({ settings, run });

export function formatValue(given: Value | ValueAt, serverUrl: string): string {
  const value = typeof given === 'function' ? (given as ValueAt)(serverUrl) : given;
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

/** A conversation whose probes share a broker, because a start costs more than all of them. */
export function sharingBroker(name: string, probes: readonly Probe[]): Conversation {
  const entries = probes.flatMap(({ settings }) => Object.entries(settings));
  const conversation = async (outer: Talk): Promise<void> => {
    const t = outer.withOwnBroker();
    const serverUrl = await t.urlOf('');
    const environment = entries.map(([variable, value]) => [variable, formatValue(value, serverUrl)]);
    await t.start({}, Object.fromEntries(environment));
    for (const [i, one] of probes.entries()) await one.run(t.named(`${t.name}-${i}`));
    await outer.world.removeSpare();
  };
  const sets = entries.map(([variable]) => `setting ${variable}`);
  return setting(Object.defineProperty(conversation, 'name', { value: name }), sets);
}
