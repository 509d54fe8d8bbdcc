// Defaults that follow from other settings: a guard that is given is turned on, and logins bring their own defaults.
import { readValue } from '../ops/config/read-value.ts';
import { valuesSource, type Source } from '../ops/config/source.ts';
import { bindsLoopback, requiresClientCertificates } from '../ops/security/exposure.ts';
import { givenValue } from './profile.ts';
import { DESCRIPTORS } from './serving/connectors.ts';
import { SETTINGS } from './settings.ts';

/** The keys of the settings of which any one turns logins on. */
export const LOGIN_KEYS: readonly string[] = [
  'authentication.users',
  'authentication.jwtConfig.key',
  'authentication.jwtConfig.filePath',
  'authentication.oidc.issuer',
];

/** The key of each switch, and those of the settings of which any one turns it on. */
const GUARDS: readonly (readonly [switchKey: string, guardKeys: readonly string[]])[] = [
  ['authentication.enable', LOGIN_KEYS],
  ['authorization.enable', ['authorization.policyData', 'authorization.filePath']],
];

/**
 * All sources in the order of their rank. The switch of a guard ranks above `defaults`, so that the guard applies in every profile.
 * What logins bring ranks below them, so that a profile which stays on loopback does so with logins too.
 */
export function withImpliedDefaults(
  given: readonly Source[],
  defaults: readonly Source[],
): readonly Source[] {
  const switches = GUARDS.filter(([, guardKeys]) => guardKeys.some((key) => isFilled(given, key))).map(
    ([switchKey]) => [switchKey, true] as const,
  );
  const sources = [...given, valuesSource('default', new Map(switches)), ...defaults];
  sources.push(
    valuesSource('default', connectorSwitches(given)),
    valuesSource('default', loginDefaults(sources)),
  );
  return [...sources, valuesSource('default', loopbackDefaults(sources))];
}

/** These rank below a profile, which may leave a protocol's own guard off. */
function connectorSwitches(given: readonly Source[]): ReadonlyMap<string, unknown> {
  const guards = DESCRIPTORS.flatMap(({ guardSwitches = {} }) => Object.entries(guardSwitches));
  return new Map(guards.filter(([, guardKey]) => isFilled(given, guardKey)).map(([key]) => [key, true]));
}

function loopbackDefaults(sources: readonly Source[]): ReadonlyMap<string, unknown> {
  const settings = bindsLoopback(String(valueOf(sources, 'host'))) ? SETTINGS : [];
  return new Map(settings.map(({ key, loopbackDefault }) => [key, loopbackDefault]));
}

function loginDefaults(sources: readonly Source[]): ReadonlyMap<string, unknown> {
  if (valueOf(sources, 'authentication.enable') === true)
    return new Map(SETTINGS.map(({ key, loginDefault }) => [key, loginDefault]));
  const hasCertificateLogins = requiresClientCertificates({
    caFilename: String(valueOf(sources, 'security.caFilename')),
    caData: String(valueOf(sources, 'security.caData')),
    clientCert: valueOf(sources, 'security.clientCert') === 'required' ? 'required' : 'optional',
    allowPlain: valueOf(sources, 'security.allowPlain') !== false,
  });
  const host = SETTINGS.filter(({ key }) => hasCertificateLogins && key === 'host');
  return new Map(host.map(({ key, loginDefault }) => [key, loginDefault]));
}

/** The setting's value, or its default. Undefined if the value is invalid, which stops the start later. */
function valueOf(sources: readonly Source[], key: string): unknown {
  const setting = SETTINGS.find((one) => one.key === key);
  if (setting === undefined) throw new Error(`There is no setting ${key}`);
  return readValue(setting, givenValue(sources, key)).value;
}

function isFilled(sources: readonly Source[], key: string): boolean {
  if (givenValue(sources, key) === undefined) return false;
  const value = valueOf(sources, key);
  return Array.isArray(value) ? value.length > 0 : value !== '';
}
