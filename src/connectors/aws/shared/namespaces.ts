import { keyPrefix, prefixOfKey } from '../../kit/access/namespaces.ts';
import type { AwsConfig } from '../config/config.ts';
import { ACCOUNT_ID, NO_REGION, REGION, type Namespace } from '../config/namespace-schema.ts';

/*
 * Each call has its own `AwsConfig`, whose region and account are the caller's. These functions convert between names as that
 * caller means them and the keys of resources: `orders`, or `@111122223333/eu-west-1/orders` outside the default namespace.
 */

/** No client signs for the placeholder region, so this one is the default region while no other is configured. */
const USUAL_REGION = 'us-east-1';

/** A region and an account as a request or a declaration gives them. What is absent or malformed is taken from the caller. */
interface GivenNamespace {
  readonly region?: string | undefined;
  readonly accountId?: string | undefined;
}

/** The configuration with namespaces turned on. Its region and account become the default namespace. */
export function withNamespaces(config: AwsConfig): AwsConfig {
  const { region, accountId, defaultNamespace = { region, accountId } } = config;
  return { ...config, requestRegion: true, defaultNamespace };
}

/** The last result of `configFor` for each configuration. Copying one for each request would take a tenth of a send's time. */
const lastVariants = new WeakMap<AwsConfig, AwsConfig>();

/** The configuration for work in the given region and account, unless the settings ignore regions or accounts. */
export function configFor(config: AwsConfig, given: GivenNamespace): AwsConfig {
  if (!config.requestRegion) return config;
  const region = changed(config.region, given.region, REGION);
  const accountId =
    config.defaultNamespace === undefined
      ? config.accountId
      : changed(config.accountId, given.accountId, ACCOUNT_ID);
  if (region === config.region && accountId === config.accountId) return config;
  const last = lastVariants.get(config);
  if (last?.region === region && last.accountId === accountId) return last;
  const variant = { ...config, region, accountId };
  lastVariants.set(config, variant);
  return variant;
}

/** The configuration for work on one resource. It reaches resources that were created while namespaces were on, too. */
export function configOfKey(config: AwsConfig, key: string): AwsConfig {
  return prefixOfKey(key) === '' ? config : configFor(withNamespaces(config), namespaceOf(config, key));
}

/** The field that makes a new record remember its creator's region, for ARNs that are not part of a response. */
export function creatorRegion({ requestRegion, region }: AwsConfig): { readonly region?: string } {
  return requestRegion && region !== NO_REGION ? { region } : {};
}

/** The key of a name in the caller's namespace, or in the given one. */
export function keyOf(config: AwsConfig, name: string, given: GivenNamespace = {}): string {
  const defaults = config.defaultNamespace;
  if (defaults === undefined) return name;
  const { region, accountId } = configFor(config, given);
  if (!isDefaultRegion(defaults, region)) return keyPrefix(`${accountId}/${region}`) + name;
  return accountId === defaults.accountId
    ? name
    : keyPrefix(`${accountId}/${defaultRegion(defaults)}`) + name;
}

/** The key of the resource that an ARN names; '' if it names none. */
export function keyOfArn(config: AwsConfig, arn: string): string {
  const [, , , region, accountId, ...resource] = arn.split(':');
  const name = resource.join(':');
  return name === '' ? '' : keyOf(config, name, { region, accountId });
}

/** Whether a resource is in the caller's namespace. */
export function isOwnKey(config: AwsConfig, key: string): boolean {
  return prefixOfKey(key) === keyOf(config, '');
}

/** The region and account of a resource, as they are shown to the caller. */
export function namespaceOf(config: AwsConfig, key: string): Namespace {
  if (key.startsWith('@')) {
    const [accountId = '', region = ''] = key.slice(1).split('/');
    return { region, accountId };
  }
  const defaults = config.defaultNamespace;
  if (defaults === undefined) return config;
  const region = isDefaultRegion(defaults, config.region) ? config.region : defaultRegion(defaults);
  return { region, accountId: defaults.accountId };
}

export function isDefaultRegion(defaults: Namespace, region: string): boolean {
  return region === NO_REGION || region === defaultRegion(defaults);
}

export function defaultRegion({ region }: Namespace): string {
  return region === NO_REGION ? USUAL_REGION : region;
}

function changed(current: string, given: string | undefined, form: RegExp): string {
  return given === undefined || given === current || !form.test(given) ? current : given;
}
