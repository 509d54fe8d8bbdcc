import { lookup as resolve, type LookupAddress, type LookupOptions } from 'node:dns';
import type { AllowList } from './allow-list.ts';

export type Lookup = (
  host: string,
  options: LookupOptions,
  done: (error: NodeJS.ErrnoException | null, address: string | LookupAddress[], family?: number) => void,
) => void;

/**
 * A socket's `lookup` option that resolves a name to those of its addresses that may be called, or fails with the code `EBLOCKED`. Node does
 * not call it for an IP address, so the caller must check those. `refusalOf` can refuse the whole name because of one address.
 */
export function allowedLookup(
  allow: AllowList,
  notAllowed: string,
  refusalOf?: (address: string) => string | undefined,
): Lookup {
  return (host, options, done) =>
    resolve(host, { ...options, all: true }, (error, found) => {
      if (error !== null) {
        done(error, []);
        return;
      }
      const anywhere = allow.allowsName(host);
      const usable = found.filter(({ address }) => anywhere || allow.allowsAddress(address));
      const [first] = usable;
      const [refusal] = found.flatMap(({ address }) => refusalOf?.(address) ?? []);
      if (refusal !== undefined || first === undefined) {
        done(Object.assign(new Error(refusal ?? notAllowed), { code: 'EBLOCKED' }), []);
      } else if (options.all === true) {
        done(null, usable);
      } else {
        done(null, first.address, first.family);
      }
    });
}
