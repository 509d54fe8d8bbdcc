/* The storage quota of the scripts, and what it covers. */
import { toBytes, type Message, type Resource, type Setup } from '../script.ts';
import { assume, MIB } from './copy.ts';

/** The quota covers the resources whose names begin with this. */
export const CAPPED = 'capped_';
export const QUOTA = { name: 'capped', channels: [`*${CAPPED}*`], bytes: MIB };
export const QUOTA_SETTINGS = { QUOTAS_STORAGE: JSON.stringify([QUOTA]) };

const SMALL_BODY_BYTES_MAX = 256;

export const isCapped = ({ name }: Resource): boolean => name.includes(CAPPED);

/** What must hold for each message that a resource of this kind stores under the quota. */
export function assumeCountable(kind: string, { body }: Message, { settings }: Setup): void {
  assume(settings?.['QUOTAS_STORAGE'] === QUOTA_SETTINGS.QUOTAS_STORAGE, 'the broker has the quota');
  assume(
    kind === 'native-queue' || toBytes(body).length <= SMALL_BODY_BYTES_MAX,
    'only native queues have large messages',
  );
}
