/* What message groups are documented to change. Only the variations give a queue groups. */
import type { Difference } from '../../suite.ts';
import type { Step } from '../steps.ts';
import { has, hasSameMessages, isConfinedTo, type Seen } from './situation.ts';

function hasRedelivered({ reference, polymq }: Seen, queue: string): boolean {
  return [reference, polymq]
    .flatMap((view) => Object.entries(view))
    .some(
      ([name, lines]) =>
        name.endsWith(` from ${queue}`) && lines.some((line) => line.endsWith(' redelivered')),
    );
}

export const GROUP_DIFFERENCES: readonly Difference<Step>[] = [
  {
    name: "a requeued message's group waits for its turn",
    reason:
      'Groups promise no order between different keys, and a message that keeps failing must not hold up the others.',
    documented: 'A requeued message stays first in its group. The other groups go on, and take turns',
    page: 'docs/reference/message-groups.md',
    explains: (seen) =>
      isConfinedTo(seen, (queue) => has(seen, queue, 'group-mode') && hasRedelivered(seen, queue)) &&
      hasSameMessages(seen),
  },
];
