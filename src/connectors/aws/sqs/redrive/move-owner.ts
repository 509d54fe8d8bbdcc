import type { RegistryView } from '../../../../core/registry/types.ts';
import type { RunAsUser } from '../../../kit/delivery/run-as-user.ts';
import { queueNeed } from '../../shared/access/requirements.ts';
import { deadLetterSources } from './dead-letter-sources.ts';
import type { MoveTask } from './move-tasks.ts';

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
