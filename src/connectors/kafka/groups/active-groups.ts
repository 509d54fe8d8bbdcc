import { topicsOf, type Group } from './group.ts';

/**
 * The topics that each group has subscribed to since the last reset. A consumer leaves its group while it restarts after an error, so the
 * current members do not show whether a group has work left.
 */
export class ActiveGroups {
  readonly #topics = new Map<string, ReadonlySet<string>>();
  readonly #groupsMax: number;

  /** Beyond `groupsMax`, the group that has been inactive longest is forgotten. */
  constructor(groupsMax: number) {
    this.#groupsMax = groupsMax;
  }

  /** By group id. */
  get topics(): ReadonlyMap<string, ReadonlySet<string>> {
    return this.#topics;
  }

  note(group: Group): void {
    const description = group.describe();
    const { groupId, memberCount } = description;
    if (memberCount === 0) return;
    const topics = new Set([...(this.#topics.get(groupId) ?? []), ...topicsOf(description)]);
    this.forget(groupId);
    if (this.#topics.size >= this.#groupsMax) this.forget(this.#topics.keys().next().value as string);
    this.#topics.set(groupId, topics);
  }

  forget(groupId: string): void {
    this.#topics.delete(groupId);
  }

  clear(): void {
    this.#topics.clear();
  }
}
