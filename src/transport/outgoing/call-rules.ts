import type { LookupAddress } from 'node:dns';
import { isIP } from 'node:net';
import { parseAllowList, type AllowList } from './allow-list.ts';
import { allowedLookup, type Lookup } from './allowed-lookup.ts';
import { OWN_PORT, type OwnPorts } from './own-ports.ts';

/** Whom the broker may call by HTTP. */
export interface CallRules {
  readonly allow: AllowList;
  /** The setting that `allow` comes from, for the reason of a refusal. */
  readonly allowSetting?: string;
  /** Never called, whatever `allow` says. Undefined only for a URL that the operator alone chooses. */
  readonly ownPorts: OwnPorts | undefined;
}

/** The rules for URLs that a client or an imported file may choose. `list` is the value of the setting. */
export function callRules(allowSetting: string, list: string, ownPorts: OwnPorts): CallRules {
  const allow = parseAllowList(list);
  if (allow === undefined) throw new TypeError(`${allowSetting} is not a valid allow-list`);
  return { allow, allowSetting, ownPorts };
}

/** Why a URL with an IP address may not be called. A host name is checked by `lookupFor`, for each connection. */
export function addressRefusal(url: URL, rules: CallRules): string | undefined {
  const host = hostOf(url);
  if (isIP(host) === 0) return undefined;
  return ownRefusal(host, url, rules) ?? (rules.allow.allowsAddress(host) ? undefined : notAllowed(rules));
}

export function lookupFor(url: URL, rules: CallRules): Lookup {
  return allowedLookup(rules.allow, notAllowed(rules), (address) => ownRefusal(address, url, rules));
}

/** Why a host name with these addresses may not be called, if any of them may be chosen. */
export function resolvedRefusal(
  url: URL,
  found: readonly LookupAddress[],
  rules: CallRules,
): string | undefined {
  const { allow } = rules;
  const isAllowed =
    allow.allowsName(hostOf(url)) || found.every(({ address }) => allow.allowsAddress(address));
  const [own] = found.flatMap(({ address }) => ownRefusal(address, url, rules) ?? []);
  return own ?? (isAllowed ? undefined : notAllowed(rules));
}

function ownRefusal(address: string, url: URL, { ownPorts }: CallRules): string | undefined {
  return ownPorts?.has(address, portOf(url)) === true ? OWN_PORT : undefined;
}

function notAllowed({ allowSetting = 'the allow-list' }: CallRules): string {
  return `the host is not allowed by ${allowSetting}`;
}

export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, '');
}

export function portOf(url: URL): number {
  return Number(url.port) || (url.protocol === 'https:' ? 443 : 80);
}
