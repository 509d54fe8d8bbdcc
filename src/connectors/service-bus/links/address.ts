import { DEAD_LETTERS, TRANSFER_DEAD_LETTERS } from '../entities/names.ts';
import { decodeUriLeniently } from '../../../base/percent.ts';

/** What a link's address names. */
export interface Address {
  /** Without scheme, host and `/$management`, in the client's spelling. */
  readonly path: string;
  /** The path without the suffix of a dead-letter queue. */
  readonly entityPath: string;
  /** The entity's field that holds the channel. */
  readonly queue: 'channel' | 'deadLetters' | 'transferDeadLetters';
  readonly isManagement: boolean;
}

/** Longer than any entity's address, so that cutting an address to it never makes it valid. */
const ADDRESS_CHARS_MAX = 2_048;

function without(suffix: string, path: string): string | undefined {
  return path.slice(-suffix.length).toLowerCase() === suffix ? path.slice(0, -suffix.length) : undefined;
}

/** .NET puts a slash before the path, and Python a scheme and a host. */
export function parseAddress(address: string): Address {
  const whole = decodeUriLeniently(address.slice(0, ADDRESS_CHARS_MAX).replace(/^[a-z]+:\/\/[^/]*/i, ''))
    .split('/')
    .filter((segment) => segment !== '')
    .join('/');
  const path = without('/$management', whole) ?? whole;
  const isManagement = path !== whole;
  const transferring = without(TRANSFER_DEAD_LETTERS, path);
  if (transferring !== undefined)
    return { path, entityPath: transferring, queue: 'transferDeadLetters', isManagement };
  const entityPath = without(DEAD_LETTERS, path) ?? path;
  return { path, entityPath, queue: entityPath === path ? 'channel' : 'deadLetters', isManagement };
}
