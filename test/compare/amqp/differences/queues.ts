import type { Difference } from '../../suite.js';
import { differingObservers, mapLines } from '../../views.js';
import { stepsOf, type Step } from '../steps.js';
import {
  differingQueues,
  has,
  hasSameVolumes,
  isConfinedTo,
  isLimited,
  isQuorum,
  isShort,
  isUnimplemented,
  queuesOf,
  readyOf,
  settingsOf,
  type Seen,
} from './situation.js';

function isRefusedOrConfined(seen: Seen, test: (queue: string) => boolean): boolean {
  const last = seen.steps.at(-1)!;
  const isOutcome = (name: string): boolean =>
    name.startsWith('publish') || (last.do === 'commit' && name === `channel ${last.channel}`);
  return differingObservers(seen).some(isOutcome) || isConfinedTo(seen, test);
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
    explains(seen) {
      const isExact = (queue: string): boolean =>
        isQuorum(seen, queue) && isLimited(seen, queue) && has(seen, queue, 'overflow', 'reject-publish');
      return queuesOf(seen).some(isExact) && isRefusedOrConfined(seen, isExact);
    },
  },
  {
    name: 'reject-publish-dlx on a quorum queue',
    reason: 'RabbitMQ logs that it is invalid, and drops the oldest confirmed messages instead.',
    documented: '`reject-publish-dlx` also works on a quorum queue',
    explains(seen) {
      const isAsked = (queue: string): boolean =>
        isQuorum(seen, queue) && isLimited(seen, queue) && has(seen, queue, 'overflow', 'reject-publish-dlx');
      return queuesOf(seen).some(isAsked) && isRefusedOrConfined(seen, isAsked);
    },
  },
  {
    name: 'messages expire behind the head',
    reason: 'RabbitMQ keeps and counts an expired message until it reaches the head of its queue.',
    documented: 'Messages expire anywhere in a queue, not only at its head',
    explains(seen) {
      const hasOwnTtl = stepsOf(seen.steps, 'publish').some(({ messages }) =>
        messages.some(({ expiration }) => isShort(expiration)),
      );
      const hasNewTtl = (queue: string): boolean =>
        stepsOf(seen.steps, 'policy').some(
          ({ name, definition }) => name === queue && isShort(definition?.['message-ttl']),
        );
      return differingQueues(seen).some(
        (queue) =>
          (hasOwnTtl || hasNewTtl(queue)) &&
          readyOf(seen.reference, queue) > readyOf(seen.polymq, queue) &&
          readyOf(seen.polymq, queue) > 0,
      );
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
      const messages = stepsOf(seen.steps, 'publish').flatMap((step) => step.messages);
      const expires = (queue: string): boolean =>
        settingsOf(seen, queue, 'message-ttl').some(isShort) ||
        messages.some(({ expiration }) => isShort(expiration));
      const isSorted = (queue: string): boolean => isQuorum(seen, queue) || has(seen, queue, 'max-priority');
      return (
        messages.some(({ priority }) => priority) &&
        isConfinedTo(seen, (queue) => isSorted(queue) && expires(queue)) &&
        hasSameVolumes(seen)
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
