/** The port of a listener, by its name: a broker alone, or a node of a cluster. */
export type PortOf = (listener: string) => number;

/**
 * What one protocol's clients leave in a store before it is carried to another place, and what they find there: each place takes a part and
 * leaves the rest, with handles that were given out where the store was before.
 * What an implementation remembers is in public fields, so that it can be saved as JSON beside a recorded store.
 */
export interface Carried {
  readonly name: string;
  /** In the store's first place. */
  fill(portOf: PortOf): Promise<void>;
  /** In its second. */
  takeSome(portOf: PortOf): Promise<void>;
  /** In its third. */
  takeRest(portOf: PortOf): Promise<void>;
}
