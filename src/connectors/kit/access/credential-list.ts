import { isDeepStrictEqual } from 'node:util';
import { plainSecret, type ListedUser, type Secret } from './secrets.ts';

/** An entry of a protocol's own list of users or keys. */
export interface ListEntry extends ListedUser {
  /** The protocol's own rights. Absent: all of them. */
  readonly rights?: readonly string[] | undefined;
  /** On a shared port, a `limited` entry is not valid in the other dialects. A `private` one does not make them ask for a login either. */
  readonly reach?: 'limited' | 'private' | undefined;
}

export interface ListedLogin {
  readonly entry: ListEntry;
  /** Its watchers are called when the entry is removed or changed. */
  readonly secret: Secret;
}

/** A protocol's own list, as the configuration has it now. */
export class CredentialList {
  /** Whether the list had an entry at the start. Only a restart changes that, so removing the last entry opens no port. */
  readonly isInUse: boolean;
  readonly #watchers = new Set<() => void>();
  #logins: readonly ListedLogin[] = [];
  #current = new Set<ListedLogin>();
  #byName = new Map<string, ListedLogin>();

  constructor(entries: readonly ListEntry[]) {
    this.isInUse = entries.length > 0;
    this.replace(entries);
  }

  get logins(): readonly ListedLogin[] {
    return this.#logins;
  }

  /** Of two entries with one name, the later counts. */
  secretOf(name: string): Secret | undefined {
    return this.#byName.get(name)?.secret;
  }

  /** Calls `changed` after each change. Returns the function that stops that. */
  watch(changed: () => void): () => void {
    this.#watchers.add(changed);
    return () => void this.#watchers.delete(changed);
  }

  /** Ends the connections of the entries that are gone, and returns whether anything has changed. A list that is not in use stays empty. */
  replace(entries: readonly ListEntry[]): boolean {
    const before = this.#logins.map(({ entry }) => entry);
    if (!this.isInUse || isDeepStrictEqual(entries, before)) return false;
    const known = Map.groupBy(this.#logins, ({ entry }) => entry.name);
    this.#logins = entries.map(
      (entry) =>
        known.get(entry.name)?.find((one) => isDeepStrictEqual(one.entry, entry)) ?? this.#loginOf(entry),
    );
    this.#byName = new Map(this.#logins.map((login) => [login.entry.name, login]));
    this.#current = new Set(this.#logins);
    for (const changed of [...this.#watchers]) changed();
    return true;
  }

  #loginOf(entry: ListEntry): ListedLogin {
    const watch: Secret['watch'] = (over) => {
      const check = (): void => {
        if (!this.#current.has(login) && this.#watchers.delete(check)) over();
      };
      // The entry may have gone since the login was checked.
      queueMicrotask(check);
      return this.watch(check);
    };
    const login: ListedLogin = { entry, secret: { ...plainSecret(entry), watch } };
    return login;
  }
}
