import type { RegistryView } from '../../../../core/registry/types.js';
import type { RunAsUser } from '../../../kit/delivery/run-as-user.js';
import { queueNeed } from '../../shared/access/requirements.js';
import { deadLetterSources } from './dead-letter-sources.js';
import type { MoveTask } from './move-tasks.js';

/** Without a destination, each message returns to the queue it came from. */
export function moveRunAs(
  registry: RegistryView,
  source: string,
  { owner, destination }: Pick<MoveTask, 'owner' | 'destination'>,
): RunAsUser {
  const targets =
    destination === undefined
      ? Array.from(deadLetterSources(registry, source), ({ key }) => key)
      : [destination];
  const needs = [queueNeed('read', source), ...[source, ...targets].map((key) => queueNeed('write', key))];
  return { owner, needs: needs.filter((one) => one !== undefined) };
}
