// What the declared kinds of AMQP share.
import { percentDecode, percentEncode } from '../../../base/percent.ts';
import type { Present } from '../../kit/declared/declared-kinds.ts';
import { canonicalState } from '../../kit/declared/states.ts';
import { isAdministrator, requireAdministrator } from '../shovels/resources.ts';

export function idOfParts(...parts: readonly string[]): string {
  return parts.map(percentEncode).join('/');
}

export function partsOfId(id: string): readonly string[] {
  return id.split('/').map((part) => percentDecode(part) ?? '');
}

export function inVhost(name: string, vhost: string): string {
  return vhost === '/' ? name : `${name} in ${vhost}`;
}

/** A resource that holds no messages, and that only an administrator of the management API sees and changes. */
export function administered(name: string, settings: object): Present {
  return {
    name,
    state: canonicalState(settings),
    links: [],
    isStore: false,
    queues: [],
    logs: [],
    isVisibleTo: isAdministrator,
    requireControl: (client) => requireAdministrator({ client }),
  };
}
