import type { Client } from '../../core/access/gatekeeper.ts';
import type { Requirement } from '../../core/access/resource.ts';
import { checkPattern } from './names.ts';
import type { WatchParts } from './types.ts';

/** The channels of one watch that are remembered, so that the loss of their rights can be named. */
const SHOWN_CHANNELS_MAX = 100;

/** Finds out what a change of the access rules has taken from a watcher. */
export class Revocations {
  readonly #shown = new Map<string, Requirement>();
  readonly #pattern: string;
  readonly #client: Client;
  readonly #parts: WatchParts;
  #known: ReadonlySet<string>;

  /** `warnings` are those that the watcher got at the start. */
  constructor(pattern: string, client: Client, parts: WatchParts, warnings: readonly string[]) {
    this.#pattern = pattern;
    this.#client = client;
    this.#parts = parts;
    this.#known = new Set(warnings);
  }

  noteShown(requirement: Requirement): void {
    if (this.#shown.size < SHOWN_CHANNELS_MAX) this.#shown.set(requirement.channel, requirement);
  }

  /** Returns the new warnings. Rejects with AccessDenied if the client could no longer start this watch. */
  async check(): Promise<readonly string[]> {
    const warnings = await checkPattern(this.#pattern, this.#client, this.#parts);
    const added = warnings.filter((warning) => !this.#known.has(warning));
    this.#known = new Set(warnings);
    const lost = [...this.#shown.values()].filter((requirement) => !this.#client.may(requirement));
    for (const { channel } of lost) this.#shown.delete(channel);
    return [
      ...lost.map(({ channel }) => `You may no longer read '${channel}', so its messages are not shown.`),
      ...added,
    ];
  }
}
