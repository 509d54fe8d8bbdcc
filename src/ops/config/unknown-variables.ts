import { distance } from 'fastest-levenshtein';
import { closestName, folded, likelyName, mistakesBetween } from '../../input/files/suggest.ts';
import type { Environment } from '../../input/files/variables.ts';
import type { Setting } from './setting.ts';
import { isServiceLink } from './source.ts';

/** An environment variable that seems to be meant for Polymq but is not one of its settings. */
export interface UnknownVariable {
  readonly name: string;
  /** The setting that it most likely stands for. */
  readonly suggestion: string | undefined;
}

/** Every unknown variable with one of these prefixes is reported. Other programs use `API_`, `LOG_`, `GRPC_` and `NATS_` too. */
const OWN_PREFIX = /^(CONNECTORS|STORE|SECURITY|AUTHENTICATION|AUTHORIZATION)_/;

/** The variables that Kubernetes and Docker set for each Service or linked container. */
const SERVICE_LINK = /_SERVICE_(HOST|PORT)(_|$)|_PORT_\d+_(TCP|UDP|SCTP)(_|$)/;

/** Common first words of other programs' variables that are one letter away from ours. */
const OTHER_PREFIXES: ReadonlySet<string> = new Set([
  'APP',
  'APM',
  'APT',
  'APIM',
  'NAS',
  'REDIS',
  'RUST',
  'STORY',
]);

/** Names of at least this many letters may have two mistakes; shorter ones only one. */
const LONG_NAME_CHARS = 14;
const SLIPS_MAX = 2;

/** Finds misspelt settings in the environment. `otherNames` are the program's variables that are not settings. */
export function findUnknownVariables(
  environment: Environment,
  settings: readonly Setting[],
  otherNames: readonly string[],
): readonly UnknownVariable[] {
  const names = [...settings.flatMap((one) => [one.environment, ...one.otherEnvironments]), ...otherNames];
  const known = new Set([...names, ...settings.flatMap(({ devVariable }) => devVariable?.name ?? [])]);
  const foldedNames = names.map(folded);
  return Object.entries(environment).flatMap(([name, value = '']) => {
    if (known.has(name) || SERVICE_LINK.test(name) || isServiceLink(name, value)) return [];
    // On Windows the letter case of a variable's name does not matter, so the setting has been read.
    if (known.has(name.toUpperCase()) && environment[name.toUpperCase()] === value) return [];
    const misplaced = settings.find(({ mistakenEnvironments }) => mistakenEnvironments.includes(name));
    if (OWN_PREFIX.test(name))
      return [{ name, suggestion: misplaced?.environment ?? likelyName(name, names) }];
    const suggestion = withoutProductPrefix(name, known) ?? certainlyMeant(name, names, foldedNames);
    return suggestion === undefined ? [] : [{ name, suggestion }];
  });
}

/** `POLYMQ_STORE_PATH` for `STORE_PATH`. */
function withoutProductPrefix(name: string, known: ReadonlySet<string>): string | undefined {
  const rest = name.replace(/^POLYMQ_/, '');
  return known.has(rest) ? rest : undefined;
}

/** For a name that could belong to any program: a setting only if the two are very close. */
function certainlyMeant(
  name: string,
  names: readonly string[],
  foldedNames: readonly string[],
): string | undefined {
  const [prefix = '', ...rest] = name.toUpperCase().split('_');
  if (OTHER_PREFIXES.has(prefix)) return undefined;
  // Every start compares each variable with hundreds of names, so those that are far off are ruled out cheaply.
  // `distance` counts a swap of two letters as two mistakes.
  const typed = folded(name);
  const isNear = foldedNames.some(
    (other) => Math.abs(other.length - typed.length) <= SLIPS_MAX && distance(typed, other) <= 2 * SLIPS_MAX,
  );
  const closest = isNear ? closestName(name, names) : undefined;
  // Without an underscore, only a setting of one word can be meant: LOGLEVEL belongs to other programs.
  if (closest !== undefined && (rest.length > 0 || !closest.includes('_')) && isSlip(name, closest))
    return closest;
  // A name that was cut short: NATS_CA_FILE for NATS_CA_FILENAME.
  const longer = rest.join('').length < 4 ? [] : names.filter((other) => other.startsWith(name));
  return longer.length === 1 ? longer[0] : undefined;
}

function isSlip(typed: string, name: string): boolean {
  const [a, b] = [folded(typed), folded(name)];
  // Another first letter makes another word (TEST_PORT, BLOG_LEVEL, RPC_PORT), unless it is swapped or the name is long.
  const beginsAlike = a[0] === b[0] || (a[0] === b[1] && a[1] === b[0]) || b.length >= LONG_NAME_CHARS;
  return beginsAlike && mistakesBetween(typed, name) <= (b.length >= LONG_NAME_CHARS ? SLIPS_MAX : 1);
}
