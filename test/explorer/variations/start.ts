/* How a broker starts under variations. */
import type { Login } from '../../support/uniform-clients/client.ts';
import { ADMIN, changesBroker, groupModeOf, rowOf, USER, type Variation } from './table.ts';

/**
 * The variations with which a script's broker starts. Undefined is the plain broker. With an empty list, it only counts the groups that
 * it opens.
 */
export function brokerVariations(variations: readonly Variation[] = []): Variation[] | undefined {
  const own = variations.filter(changesBroker);
  return own.length > 0 || groupModeOf(variations) !== undefined ? own : undefined;
}

export function variedEnvironment(variations: readonly Variation[] = []): Record<string, string> {
  return Object.fromEntries(variations.flatMap((one) => Object.entries(rowOf(one).environment ?? {})));
}

/** The flags of Node.js. The broker appends the variations' effects to `effectsFile`. */
export function preloadFlags(variations: readonly Variation[] | undefined, effectsFile: string): string[] {
  if (variations === undefined) return [];
  const options = new URLSearchParams({ variations: variations.join(), user: USER.name, effectsFile });
  return ['--import', new URL(`preload.mjs?${options.toString()}`, import.meta.url).href];
}

/** Applications log in as a user with rights on all channels, and operators as an administrator. */
export function loginOf(
  variations: readonly Variation[] | undefined,
  role: 'application' | 'operator',
): Login | undefined {
  if (!variations?.includes('logins')) return undefined;
  const { name, password } = role === 'operator' ? ADMIN : USER;
  return { user: name, token: password, bearer: `${name}~${password}` };
}

/** The header for RabbitMQ's management API. */
export function basicAuthorization(login: Login | undefined): string {
  return `Basic ${btoa(`${login?.user ?? 'guest'}:${login?.token ?? 'guest'}`)}`;
}

export function bearerHeaders(login: Login | undefined): Record<string, string> {
  return login?.bearer === undefined ? {} : { authorization: `Bearer ${login.bearer}` };
}
