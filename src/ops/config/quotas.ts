import * as v from 'valibot';
import { listSetting, wholeSetting } from '../../input/schemas/settings.ts';
import { filledText, structure, textLike, whole } from '../../input/schemas/shapes.ts';
import { RIGHTS_FIELDS } from './users.ts';

const LIMIT_MAX = 1e12;
const ownLimit = v.optional(whole(0, LIMIT_MAX));

/** Settings of how much each user may do: `QUOTAS_…`. */
export const quotaSettings = v.object({
  connections: wholeSetting(
    [0, LIMIT_MAX],
    0,
    'Connections that each user may have to one node. 0 means no limit.',
  ),
  messagesPerSecond: wholeSetting(
    [0, LIMIT_MAX],
    0,
    'Messages that each user may send to one node in a second. 0 means no limit.',
  ),
  bytesPerSecond: wholeSetting(
    [0, LIMIT_MAX],
    0,
    'Bytes that each user may send to one node in a second. 0 means no limit.',
  ),
  users: listSetting(
    structure({
      name: filledText,
      connections: ownLimit,
      messagesPerSecond: ownLimit,
      bytesPerSecond: ownLimit,
    }),
    'Users with limits of their own, each with `name` and any of `connections`, `messagesPerSecond` and `bytesPerSecond`. See docs/quotas.md.',
  ),
  storage: listSetting(
    structure({
      name: textLike(/^[\w.-]{1,64}$/, 'up to 64 letters, digits and _ . -'),
      channels: v.pipe(v.unwrap(RIGHTS_FIELDS.write), v.minLength(1, 'needs at least one pattern')),
      bytes: whole(1, Number.MAX_SAFE_INTEGER),
    }),
    'Limits for the bytes that channels keep, each with `name`, `channels` (patterns, as in rights) and `bytes`. See docs/quotas.md.',
  ),
});

export type QuotasConfig = v.InferOutput<typeof quotaSettings>;

export function hasQuotas({ connections, messagesPerSecond, bytesPerSecond, users }: QuotasConfig): boolean {
  return connections + messagesPerSecond + bytesPerSecond + users.length > 0;
}

export function quotaProblems({ users, storage }: QuotasConfig): string[] {
  return Object.entries({ QUOTAS_USERS: users, QUOTAS_STORAGE: storage })
    .filter(([, entries]) => new Set(entries.map(({ name }) => name)).size < entries.length)
    .map(([setting]) => `${setting}: two entries have the same name`);
}
