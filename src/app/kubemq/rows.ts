import type { Environment } from '../../input/files/variables.ts';
import type { Config } from '../settings.ts';

/** Variables that Polymq reads as they are. */
interface Same {
  readonly kind: 'same';
  readonly names: readonly string[];
}

/** Variables that supply one of Polymq's settings. */
export interface Alias {
  readonly kind: 'alias';
  readonly names: readonly string[];
  /** Polymq's variable. If `names` has it too, only the form of the value differs. */
  readonly to: string;
  /** Undefined leaves the setting alone. Throws ContentError, which never quotes the value. */
  readonly convert?: (text: string, environment: Environment, name: string) => unknown;
  /** It guards a port, so an unusable value stops the start. */
  readonly isGuard?: boolean;
  /** Markdown, for the manual. */
  readonly note?: string;
}

/** Variables for which Polymq has no setting. */
interface Unsupported {
  readonly kind: 'unsupported';
  /** `*` stands for any text. Such a name covers neither Polymq's own variables nor those that a row names in full. */
  readonly names: readonly string[];
  /** Why it is not needed, or what replaces it. The message and the manual both show it. */
  readonly advice: string;
  /** Whether this value needs no message. `file` is Polymq's own configuration file. */
  readonly isSilent?: (text: string, config: Config, files: readonly string[]) => boolean;
  /** In KubeMQ, an empty value has a meaning too. */
  readonly countsEmpty?: boolean;
  readonly guard?: Guard;
}

/** When ignoring a variable would leave a port more open than in KubeMQ. That stops the start. */
export interface Guard {
  /** Completes "Stops the start" in the manual. */
  readonly when: string;
  readonly isOpen: (config: Config) => boolean;
}

export type Row = Same | Alias | Unsupported;

/** Expands a list such as `API_PORT LOG_{LEVEL,FORMAT}`, as a shell does. */
function expand(list: string): readonly string[] {
  return list.split(' ').flatMap((entry) => {
    const [prefix = '', endings = ''] = entry.split(/[{}]/);
    return endings.split(',').map((ending) => prefix + ending);
  });
}

export function same(...lists: readonly string[]): Row {
  return { kind: 'same', names: lists.flatMap(expand) };
}

export function alias(list: string, to: string, more: Pick<Alias, 'convert' | 'isGuard' | 'note'> = {}): Row {
  return { kind: 'alias', names: expand(list), to, ...more };
}

/** One alias for each name, which differs from Polymq's only in its prefix. */
export function renamed(prefix: string, ownPrefix: string, endings: string): readonly Row[] {
  return endings.split(',').map((ending) => alias(prefix + ending, ownPrefix + ending));
}

export function unsupported(
  list: string,
  advice: string,
  more: Pick<Unsupported, 'isSilent' | 'countsEmpty' | 'guard'> = {},
): Row {
  return { kind: 'unsupported', names: expand(list), advice, ...more };
}
