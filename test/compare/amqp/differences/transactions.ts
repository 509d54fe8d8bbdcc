import { isDeepStrictEqual } from 'node:util';
import type { Difference } from '../../suite.ts';
import { differingObservers } from '../../views.ts';
import { stepsOf, type Step } from '../steps.ts';
import { hasMet, hasSameMessages, isConfinedTo, isLimited, readyOf } from './situation.ts';

/** The index of the first publish that the last step, a commit, belongs to. -1 if there is none. */
function firstUncommitted(steps: readonly Step[], channel: number): number {
  const isOwn = (step: Step): boolean => step.do !== 'policy' && step.channel === channel;
  const begin = steps
    .slice(0, -1)
    .findLastIndex((step) => isOwn(step) && /commit|rollback|close/.test(step.do));
  return steps.findIndex((step, at) => at > begin && isOwn(step) && step.do === 'publish');
}

export const TRANSACTION_DIFFERENCES: readonly Difference<Step>[] = [
  {
    name: "the order of a commit's parts",
    reason:
      'The protocol leaves it open. RabbitMQ delivers between them, and a quorum queue may take the settlements before the publishes.',
    documented: "The order in which a commit's publishes and settlements take effect is not defined",
    explains: (seen) =>
      isConfinedTo(seen, (queue) => hasMet(seen, queue, 'mixed commit')) && hasSameMessages(seen, true),
  },
  {
    name: "a transaction outlasts a queue's deletion",
    reason:
      'RabbitMQ closes the channel or the connection if the queue was classic, although it stores the other messages. For a quorum queue it does what Polymq does.',
    documented: 'A commit succeeds if one of its queues has been deleted since the publish',
    explains({ steps, reference, polymq }) {
      const last = steps.at(-1)!;
      if (last.do !== 'commit') return false;
      const first = firstUncommitted(steps, last.channel);
      const [theirs, ours] = [reference, polymq].map((view) => view[`channel ${last.channel}`]?.[0]);
      const hasFailed =
        theirs === 'closed with 406 [90.20]' || Object.values(reference).flat().includes('closed with 506');
      const mayBeDeleted =
        stepsOf(steps.slice(first), 'delete').length > 0 ||
        stepsOf(steps, 'queue').some(({ autoDelete, exclusive }) => autoDelete ?? exclusive);
      return hasFailed && ours === 'tx.commit-ok' && first >= 0 && mayBeDeleted;
    },
  },
  {
    name: 'a commit routes again what has lost its queue',
    reason: 'RabbitMQ drops the message, even a mandatory one whose queue was deleted with if-empty.',
    documented: 'Without one, the message is routed again',
    explains(seen) {
      const { steps, reference, polymq } = seen;
      const last = steps.at(-1)!;
      if (last.do !== 'commit') return false;
      const first = firstUncommitted(steps, last.channel);
      if (first < 0 || stepsOf(steps.slice(first), 'delete').length === 0) return false;
      const bodies = stepsOf(steps.slice(first), 'publish')
        .filter(({ channel }) => channel === last.channel)
        .flatMap(({ messages }) => messages.map(({ body }) => `"${body}"`));
      const isCommitted = (line: string): boolean => bodies.some((body) => line.includes(body));
      // Polymq shows all that RabbitMQ does, and besides that only the transaction's own messages.
      return differingObservers(seen).every((name) => {
        const [theirs = [], ours = []] = [reference[name], polymq[name]];
        if (name.startsWith('queue ')) {
          const added =
            readyOf(polymq, name.slice('queue '.length)) - readyOf(reference, name.slice('queue '.length));
          return added > 0 && added <= bodies.length && isDeepStrictEqual(theirs.slice(1), ours.slice(1));
        }
        const shared = ours.filter((line) => theirs.includes(line) || !isCommitted(line));
        return (name.endsWith('returns') || name.includes(' from ')) && isDeepStrictEqual(shared, theirs);
      });
    },
  },
  {
    name: 'a failed commit stores nothing',
    reason:
      'RabbitMQ keeps what other queues have accepted, so repeating the transaction would repeat those messages.',
    documented: 'A failed commit stores nothing',
    explains({ steps, reference, polymq }) {
      const last = steps.at(-1)!;
      return (
        last.do === 'commit' &&
        [reference, polymq].every((view) =>
          view[`channel ${last.channel}`]?.[0]?.startsWith('closed with 406'),
        )
      );
    },
  },
  {
    name: 'a failed commit displaces nothing from a full queue',
    reason:
      'RabbitMQ keeps the message, and drops the oldest for it. The count stays the same, so this shows only in a later delivery.',
    documented: 'A failed commit stores nothing',
    explains: (seen) =>
      stepsOf(seen.steps, 'commit').some(({ channel }) =>
        [seen.reference, seen.polymq].every((view) =>
          view['situations']?.includes(`channel ${channel}: refused commit`),
        ),
      ) && isConfinedTo(seen, (queue) => isLimited(seen, queue)),
  },
];
