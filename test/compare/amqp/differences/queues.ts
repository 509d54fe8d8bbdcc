import type { Difference, View } from '../../suite.js';
import { mapLines } from '../../views.js';
import { stepsOf, type Step } from '../steps.js';
import {
  deliveredFrom,
  differingQueues,
  differsOnlyInQueues,
  expires,
  has,
  hasSameMessages,
  isConfinedTo,
  isLimited,
  isQuorum,
  isShort,
  isUnimplemented,
  messagesOf,
  pairOf,
  queuesOf,
  readyOf,
  settingsOf,
  surplusOf,
  volumeOf,
  type Seen,
} from './situation.js';

/** The publishes of the last step that only this view has had refused. A failed commit counts as one. */
function refusedOnlyIn(view: View, other: View): string[] {
  return Object.keys(view).filter((name) => {
    const [own = '', others = ''] = [view[name]?.[0], other[name]?.[0]];
    return (
      (own === 'basic.nack' && others === 'basic.ack') ||
      (own === 'closed with 406 [90.20]' && others === 'tx.commit-ok')
    );
  });
}

/** Whether Polymq's queue may have had no room in the last step. Bodies have at most 4 bytes, and held dead letters take room unseen. */
function mayBeFull(seen: Seen, queue: string, coming: number): boolean {
  const volume = volumeOf(seen.polymq, queue) + coming;
  return (
    settingsOf(seen, queue, 'max-length').some((limit) => volume >= Number(limit)) ||
    settingsOf(seen, queue, 'max-length-bytes').some((limit) => 4 * (volume + 1) > Number(limit)) ||
    (isLimited(seen, queue) && has(seen, queue, 'dead-letter-strategy'))
  );
}

/** Whether the difference is in what a full quorum queue with this overflow mode accepts, or in what follows from that. */
function differsAtLimit(seen: Seen, overflow: string): boolean {
  const { steps, reference, polymq } = seen;
  const last = steps.at(-1)!;
  const isAsked = (queue: string): boolean =>
    isQuorum(seen, queue) && isLimited(seen, queue) && has(seen, queue, 'overflow', overflow);
  const asked = queuesOf(seen).filter(isAsked);
  const [ours, theirs] = [refusedOnlyIn(polymq, reference), refusedOnlyIn(reference, polymq)];
  // A failed commit leaves no trace of its messages, and a short time to live none of a full queue.
  const unseen = (queue: string): number =>
    last.do === 'commit' || expires(seen, queue) ? messagesOf(seen).length : 0;
  const isFull = (queue: string): boolean => mayBeFull(seen, queue, unseen(queue));
  if (ours.length > 0) return asked.some(isFull);
  // RabbitMQ goes on refusing until a fifth of the limit is free.
  if (theirs.length > 0) return overflow === 'reject-publish' && asked.length > 0;
  // No confirm shows the refusal of a dead letter, on a channel without confirms, or if another queue refuses too.
  const isAllConfirmed =
    last.do === 'publish' &&
    last.messages.every(({ body }) => polymq[`publish ${body}`]?.[0] === 'basic.ack');
  const mayDifferUnseen = (queue: string): boolean =>
    !isAllConfirmed ||
    overflow !== 'reject-publish' ||
    queuesOf(seen).some((other) => other !== queue && has(seen, other, 'dead-letter-exchange'));
  return (
    differsOnlyInQueues(seen) &&
    isConfinedTo(seen, (queue) => isAsked(queue) && isFull(queue) && mayDifferUnseen(queue))
  );
}

export const QUEUE_DIFFERENCES: readonly Difference<Step>[] = [
  {
    name: "a quorum queue's count of consumers",
    reason:
      'RabbitMQ counts its internal records: also a get or a cancelled consumer with unsettled messages, but no standby consumer.',
    documented: 'counts the consumers that a client has started and not cancelled',
    rewrite(seen) {
      const isMiscounted = (queue: string): boolean =>
        has(seen, queue, 'single-active-consumer') ||
        stepsOf(seen.steps, 'get').some((step) => step.queue === queue) ||
        stepsOf(seen.steps, 'consume').some(
          (step) => step.queue === queue && stepsOf(seen.steps, 'cancel').some(({ tag }) => tag === step.tag),
        );
      return mapLines(seen.reference, (line, observer) => {
        const [, queue = ''] =
          /^queue\.declare-ok (\S+)/.exec(line) ?? (line.endsWith('consumers') ? observer.split(' ') : []);
        const own = /^\d+/.exec(seen.polymq[`queue ${queue}`]?.[1] ?? '')?.[0];
        if (own === undefined || !isQuorum(seen, queue) || !isMiscounted(queue)) return line;
        return line.replace(/\d+(?=( consumers)?$)/, own);
      });
    },
  },
  {
    name: 'conditional deletion of a quorum queue',
    reason: 'RabbitMQ does not implement it, and released programs may use it.',
    documented: '`if-empty` and `if-unused` also work on quorum queues',
    explains(seen) {
      const last = seen.steps.at(-1)!;
      return last.do === 'delete' && !!(last.ifEmpty ?? last.ifUnused) && isUnimplemented(seen);
    },
  },
  {
    name: 'if-empty counts unacknowledged messages',
    reason: 'RabbitMQ deletes the queue, and with it the messages that their consumers may still requeue.',
    documented: '`if-empty` also counts unacknowledged and delayed messages',
    explains({ steps, reference, polymq }) {
      const last = steps.at(-1)!;
      if (last.do !== 'delete' || !last.ifEmpty) return false;
      const [theirs, ours] = [reference, polymq].map((view) => view[`channel ${last.channel}`]?.[0]);
      return theirs === 'queue.delete-ok 0' && ours === 'closed with 406 [50.40]';
    },
  },
  {
    name: "a quorum queue's limit is exact",
    reason:
      'RabbitMQ refuses publishes only after the limit has been passed, by a number that depends on timing, and until a fifth of it is free.',
    documented: 'With `reject-publish`, a quorum queue refuses exactly what exceeds its limit',
    explains: (seen) => differsAtLimit(seen, 'reject-publish'),
  },
  {
    name: 'reject-publish-dlx on a quorum queue',
    reason: 'RabbitMQ logs that it is invalid, and drops the oldest confirmed messages instead.',
    documented: '`reject-publish-dlx` also works on a quorum queue',
    explains: (seen) => differsAtLimit(seen, 'reject-publish-dlx'),
  },
  {
    name: 'messages expire behind the head',
    reason: 'RabbitMQ keeps and counts an expired message until it reaches the head of its queue.',
    documented: 'Messages expire anywhere in a queue, not only at its head',
    explains(seen) {
      // Without a policy, only a message with its own time to live can expire before an earlier one.
      const expiredMax = (queue: string): number =>
        stepsOf(seen.steps, 'policy').some(({ name }) => name === queue) && expires(seen, queue)
          ? messagesOf(seen).length
          : messagesOf(seen).filter(({ expiration }) => isShort(expiration)).length;
      const hasExpired = (queue: string): boolean =>
        readyOf(seen.polymq, queue) > 0 &&
        deliveredFrom(seen.reference, queue).sort().join() ===
          deliveredFrom(seen.polymq, queue).sort().join() &&
        surplusOf(seen, queue) > 0 &&
        surplusOf(seen, queue) <= expiredMax(queue);
      // The other queue of the pair gets no more than their dead letters.
      const isSoundPair = (queue: string): boolean =>
        pairOf(queue).some(
          (one) =>
            hasExpired(one) &&
            (one === queue ||
              (surplusOf(seen, queue) <= 0 && -surplusOf(seen, queue) <= surplusOf(seen, one))),
        );
      const queues = differingQueues(seen);
      // What the same messages do to a queue with a limit is the next entry's difference.
      const isLimitedPair = (queue: string): boolean => pairOf(queue).some((one) => isLimited(seen, one));
      return queues.some(hasExpired) && queues.every((queue) => isSoundPair(queue) || isLimitedPair(queue));
    },
  },
  {
    name: 'an expired message pushes out no other',
    reason: 'RabbitMQ counts it until it reaches the head, and drops a live message to make room for it.',
    documented: 'An expired one takes no room',
    explains(seen) {
      const expiresEarly = (queue: string): boolean =>
        has(seen, queue, 'message-ttl', 0) ||
        stepsOf(seen.steps, 'publish').some(({ messages }) =>
          messages.some(({ expiration }) => isShort(expiration)),
        );
      return isConfinedTo(seen, (queue) => isLimited(seen, queue) && expiresEarly(queue));
    },
  },
  {
    name: 'a queue is declared again with another type',
    reason: 'RabbitMQ fails with an internal error on a channel that has used the deleted queue.',
    documented: 'A channel can use a queue that was deleted and declared again with another type',
    explains({ steps, reference }) {
      const types = (queue: string): Set<boolean> =>
        new Set(
          stepsOf(steps, 'queue').flatMap(({ name, args }) =>
            name === queue ? args?.['x-queue-type'] === 'quorum' : [],
          ),
        );
      return (
        Object.values(reference).flat().includes('closed with 541') &&
        stepsOf(steps, 'delete').some(({ name }) => types(name).size > 1)
      );
    },
  },
  {
    name: 'expired messages leave in the order of their expiry',
    reason:
      'RabbitMQ expires only the head of a queue, so its dead letters come in the order of their priorities.',
    documented: 'Messages expire anywhere in a queue, not only at its head',
    explains(seen) {
      const isSorted = (queue: string): boolean => isQuorum(seen, queue) || has(seen, queue, 'max-priority');
      return (
        messagesOf(seen).some(({ priority }) => priority) &&
        isConfinedTo(seen, (queue) => isSorted(queue) && expires(seen, queue)) &&
        hasSameMessages(seen)
      );
    },
  },
  {
    name: 'a policy with a limit and reject-publish drops nothing',
    reason:
      'RabbitMQ applies the new limit of a classic queue before its new overflow mode, and so drops confirmed messages.',
    documented:
      'A policy that sets both a length limit and `reject-publish` keeps the messages above the limit',
    explains(seen) {
      const last = seen.steps.at(-1)!;
      return (
        last.do === 'policy' &&
        String(last.definition?.['overflow']).startsWith('reject') &&
        readyOf(seen.reference, last.name) < readyOf(seen.polymq, last.name)
      );
    },
  },
];
