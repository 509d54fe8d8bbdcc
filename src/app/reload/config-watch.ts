// Notices changes of the configuration's files. The declarations, the users and the protocols' own lists take effect, and everything else is reported as needing a restart.
import { isDeepStrictEqual } from 'node:util';
import type { Log } from '../../base/log.ts';
import type { DeclaredUser } from '../../ops/config/users.ts';
import type { LoadedConfig } from '../read-config.ts';
import { declaringKeys } from '../sources/declaration-files.ts';
import { DESCRIPTORS, enabledConnectors, valueAt } from '../serving/connectors.ts';
import { SETTINGS, type Config } from '../settings.ts';
import type { DeclarationSource } from '../sources/declaration-sources.ts';
import { digestOfPath, isReadOnce, lastWriteOf } from './file-digest.ts';

const USERS_KEY = 'authentication.users';
const APPLIED_KEYS = [
  ...declaringKeys(DESCRIPTORS),
  ...DESCRIPTORS.flatMap(({ declared }) => declared.fileKeys ?? []),
];

/** Where a configuration comes from. */
export interface ConfigFiles {
  /** The configuration files and the imported files. */
  readonly paths: readonly string[];
  /** Reads the configuration with the process's flags and variables. Rejects if it is invalid. */
  readonly read: () => Promise<LoadedConfig>;
}

/** One watch serves all instances of a process, so that a node which joins its cluster again keeps the latest users. */
export class ConfigWatch {
  /** The configuration of the process's start. */
  readonly loaded: LoadedConfig;
  /** The users who are in force. */
  users: readonly DeclaredUser[];
  /** The last valid configuration, whose lists of credentials are in force. */
  latest: Config;
  /** The sources of `latest`. */
  latestSources: readonly DeclarationSource[];
  /** Rises when the files are written, and when one that their declarations name changes. */
  version = 0;
  #readAt: number | undefined;
  /** The keys of the settings whose changes wait for a restart. */
  restartNeeded: readonly string[] = [];
  readonly #files: ConfigFiles;
  /** Of the last valid configuration. */
  #digest: string;
  #stamp: string;
  #changedSettings: readonly string[] = [];
  #lastCheck: Promise<unknown> = Promise.resolve();

  /** Reads the configuration for the first time. Each digest is taken before its file is read, so that no change falls between the two. */
  static async open(given: ConfigFiles): Promise<ConfigWatch> {
    const isPiped = (await Promise.all(given.paths.map(isReadOnce))).includes(true);
    const files = isPiped ? { ...given, paths: [] } : given;
    const digest = await digestOfAll(files.paths);
    const loaded = await files.read();
    return new ConfigWatch(loaded, files, digest, await stampOf(files.paths, loaded.config));
  }

  private constructor(loaded: LoadedConfig, files: ConfigFiles, digest: string, stamp: string) {
    this.loaded = loaded;
    this.users = loaded.config.authentication.users;
    this.latest = loaded.config;
    this.latestSources = loaded.sources;
    this.#files = files;
    this.#digest = digest;
    this.#stamp = stamp;
  }

  /** When `latest` was first asked for, in Unix ms. */
  readAt(now: number): number {
    return (this.#readAt ??= now);
  }

  get hasFiles(): boolean {
    return this.#files.paths.length + namedPaths(this.latest).length > 0;
  }

  /** Updates `users`, `latest` and `restartNeeded`. Rejects, and keeps the users, if the configuration is invalid or `checkUsers` throws. */
  check(checkUsers: (users: readonly DeclaredUser[]) => void, log: Log): Promise<void> {
    const check = this.#lastCheck
      .then(() => this.#readSettings(checkUsers))
      .then(async () => {
        this.#report(log);
        const stamp = await stampOf(this.#files.paths, this.latest);
        if (stamp !== this.#stamp) this.version++;
        this.#stamp = stamp;
      });
    this.#lastCheck = check.catch(() => undefined);
    return check;
  }

  async #readSettings(checkUsers: (users: readonly DeclaredUser[]) => void): Promise<void> {
    const digest = await digestOfAll(this.#files.paths);
    if (digest === this.#digest) return;
    const { config: fresh, sources } = await this.#files.read();
    const { users } = fresh.authentication;
    checkUsers(users);
    // The first user turns the checks of rights on, and the last one turns them off. Only a start can do that.
    const takesUsers = this.users.length > 0 && users.length > 0;
    if (takesUsers) this.users = users;
    this.#digest = digest;
    this.latest = fresh;
    this.latestSources = sources;
    this.version++;
    this.#readAt = undefined;
    // The first and the last entry of a list decide whether its protocol asks for a login, which only a start changes.
    const takenKeys = enabledConnectors(this.loaded.config).flatMap(({ login }) =>
      login !== undefined && [this.loaded.config, fresh].every((one) => login.listed(one).length > 0)
        ? login.listKeys
        : [],
    );
    this.#changedSettings = SETTINGS.filter(({ key, path }) =>
      key === USERS_KEY
        ? !isDeepStrictEqual(this.users, users)
        : !takenKeys.includes(key) &&
          !APPLIED_KEYS.includes(key) &&
          !isDeepStrictEqual(valueAt(this.loaded.config, path), valueAt(fresh, path)),
    ).map(({ key }) => key);
  }

  #report(log: Log): void {
    const settings = this.#changedSettings;
    if (isDeepStrictEqual(settings, this.restartNeeded)) return;
    this.restartNeeded = settings;
    if (settings.length === 0) log.info('The configuration is again the one in use, so no restart is needed');
    else
      log.warn(`These settings have changed and need a restart to take effect: ${settings.join(', ')}`, {
        settings,
      });
  }
}

async function digestOfAll(paths: readonly string[]): Promise<string> {
  const digests: string[] = [];
  for (const path of paths) digests.push(await digestOfPath(path));
  return digests.join();
}

function namedPaths(config: Config): readonly string[] {
  return enabledConnectors(config).flatMap(({ declared }) => declared.pathsOf?.(config) ?? []);
}

async function stampOf(paths: readonly string[], config: Config): Promise<string> {
  return `${(await Promise.all(paths.map(lastWriteOf))).join()} ${await digestOfAll(namedPaths(config))}`;
}
