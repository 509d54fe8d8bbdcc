/* Where a script may differ from RabbitMQ 4.2, or a cluster from one node, and why. */
import { withoutCc } from '../../interop/amqp/rabbitmq-differences.js';
import type { Difference } from '../suite.js';
import { differingObservers, mapLines } from '../views.js';
import {
  deliveredFrom,
  differingQueues,
  has,
  hasMet,
  isQuorum,
  isUnimplemented,
  pairOf,
  queuesOf,
  readyOf,
  settingsOf,
  volumeOf,
  type Seen,
} from './situation.js';
import { SHORT_TTL_MS, stepsOf, type Step } from './steps.js';

const isLimited = (seen: Seen, queue: string): boolean =>
  has(seen, queue, 'max-length') || has(seen, queue, 'max-length-bytes');

/** Whether every differing queue is one that passes the test, or the other of its pair. */
function isConfinedTo(seen: Seen, test: (queue: string) => boolean): boolean {
  const queues = differingQueues(seen);
  return queues.length > 0 && queues.every((queue) => pairOf(queue).some(test));
}

const isShort = (ttl: unknown): boolean => ttl === 0 || ttl === SHORT_TTL_MS;

function hasSameVolumes(seen: Seen): boolean {
  return differingQueues(seen).every(
    (queue) => volumeOf(seen.reference, queue) === volumeOf(seen.polymq, queue),
  );
}

const SHARED_PREFETCH: Difference<Step> = {
  name: 'which consumer gets a free place of a shared prefetch',
  reason:
    'The protocol leaves it open, and the queues race for it. A worker step checks what is promised: that all messages arrive, in order.',
  documented: 'which of them gets a free place is not defined',
  explains(seen) {
    // A no-ack consumer takes no place, but gets messages only while one is free.
    const noAck = stepsOf(seen.steps, 'consume').flatMap(({ tag, noAck }) => (noAck ? `${tag}:` : []));
    const deliveries = (view: Seen['polymq']): number =>
      Object.values(view)
        .flat()
        .filter((line) => /^c\d+:/.test(line) && !noAck.some((tag) => line.startsWith(tag))).length;
    return (
      seen.steps.at(-1)?.do !== 'work' &&
      isConfinedTo(seen, (queue) => hasMet(seen, queue, 'shared prefetch')) &&
      deliveries(seen.reference) === deliveries(seen.polymq)
    );
  },
};

export const SCRIPT_DIFFERENCES: readonly Difference<Step>[] = [
  {
    name: 'a dead-letter routing key removes CC',
    reason: 'A program that republishes the dead letter would send it to the CC queues again.',
    documented: '`x-dead-letter-routing-key` removes the `CC` header',
    rewrite: (seen) =>
      mapLines(seen.reference, (line) => {
        const sources = [...line.matchAll(/ queue:S"(@\w+)"/g)].map(([, queue]) => queue!);
        return sources.some((queue) => has(seen, queue, 'dead-letter-routing-key'))
          ? withoutCc([line])[0]!
          : line;
      }),
  },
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
    name: 'a dead letter starts a new delivery count',
    reason:
      'RabbitMQ marks the first delivery of a dead letter from a quorum queue as redelivered if it had failed in its previous queue.',
    documented: 'A dead letter starts with a new delivery count',
    rewrite(seen) {
      const ours = new Set(Object.values(seen.polymq).flat());
      return mapLines(seen.reference, (line, observer) => {
        const fresh = line.replace(/x-delivery-count:l\d+, /, '').replace(/ redelivered$/, '');
        const isDeadLetter = line.includes('x-death') && isQuorum(seen, observer.slice(-3));
        return isDeadLetter && !ours.has(line) && ours.has(fresh) ? fresh : line;
      });
    },
  },
  {
    name: "a channel's consumers get a quorum queue's waiting messages in order",
    reason: 'RabbitMQ sends them consumer by consumer, against section 4.7 of the specification.',
    documented: 'A channel gets the messages of a queue in order, also if it has several consumers of it',
    rewrite(seen) {
      if (seen.steps.at(-1)?.do === 'publish') return seen.reference;
      const byConsumer = (lines: readonly string[] = []): string =>
        lines.toSorted((a, b) => a.split(':')[0]!.localeCompare(b.split(':')[0]!)).join();
      const entries = Object.entries(seen.reference).map(([name, lines]) => {
        const ours = seen.polymq[name];
        const isSame =
          name.includes(' from ') && isQuorum(seen, name.slice(-3)) && byConsumer(lines) === byConsumer(ours);
        return [name, isSame ? ours! : lines] as const;
      });
      return Object.fromEntries(entries);
    },
  },
  {
    name: 'channel.flow pauses deliveries',
    reason: 'RabbitMQ does not implement it, and released programs may use it. Strict mode refuses it.',
    documented: '`channel.flow` pauses deliveries',
    explains: (seen) => seen.steps.at(-1)?.do === 'flow' && isUnimplemented(seen),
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
    name: 'the alternate exchange gets what another exchange did not route',
    reason:
      'RabbitMQ drops a message that has matched a binding to an exchange without reaching a queue. Released programs may rely on getting it.',
    documented:
      'An alternate exchange also gets a message that matches a binding to another exchange but reaches no queue',
    explains(seen) {
      const { steps, reference, polymq } = seen;
      const hasAlternate = (exchange: string): boolean =>
        stepsOf(steps, 'exchange').some(({ name, args }) => name === exchange && args) ||
        stepsOf(steps, 'policy').some(({ name }) => name === exchange);
      const isReturnedOnlyThere = (name: string): boolean =>
        name.endsWith('returns') && (reference[name]?.length ?? 0) > (polymq[name]?.length ?? 0);
      return (
        /publish|commit/.test(steps.at(-1)!.do) &&
        stepsOf(steps, 'bind').some(({ from, to }) => to.startsWith('@x') && hasAlternate(from)) &&
        (differingObservers(seen).some(isReturnedOnlyThere) ||
          differingQueues(seen).some((queue) => volumeOf(polymq, queue) > volumeOf(reference, queue)))
      );
    },
  },
  {
    name: "several consumers' messages are requeued in the order of their delivery",
    reason:
      'RabbitMQ takes them consumer by consumer, which mixes up a queue. So do its channels of one connection, in any order.',
    documented: 'Messages that are requeued or rejected together keep their order, whatever their consumers',
    explains: (seen) =>
      isConfinedTo(
        seen,
        (queue) =>
          hasMet(seen, queue, 'mixed requeue') ||
          (isQuorum(seen, queue) && hasMet(seen, queue, 'mixed close')),
      ),
  },
  {
    name: "the order of a commit's parts",
    reason:
      'The protocol leaves it open. RabbitMQ delivers between them, and a quorum queue may take the settlements before the publishes.',
    documented: "The order in which a commit's publishes and settlements take effect is not defined",
    explains: (seen) => isConfinedTo(seen, (queue) => hasMet(seen, queue, 'mixed commit')),
  },
  SHARED_PREFETCH,
  {
    name: 'what a new shared prefetch counts',
    reason:
      'RabbitMQ counts the gets that are unsettled when it is set, and never frees their places. It leaves out what an open transaction has settled, and frees those places later.',
    documented:
      "A global prefetch counts consumers' deliveries until their settlement is committed, and never a `basic.get`",
    explains: (seen) =>
      isConfinedTo(seen, (queue) => hasMet(seen, queue, 'shared prefetch after a get or in a transaction')),
  },
  {
    name: "a shared prefetch limits a quorum queue's earlier consumers",
    reason:
      'RabbitMQ refuses later ones and ignores the limit for these, whose settlements then free places that they never took.',
    documented: 'also limits the consumers of quorum queues that started before it',
    explains(seen) {
      const isLate = (queue: string): boolean =>
        isQuorum(seen, queue) && hasMet(seen, queue, 'shared prefetch after a consumer');
      return (
        queuesOf(seen).some(isLate) &&
        isConfinedTo(seen, (queue) => isLate(queue) || hasMet(seen, queue, 'shared prefetch'))
      );
    },
  },
  {
    name: 'messages that are rejected together keep their order',
    reason: "RabbitMQ sorts those of a classic queue by the queue's priorities.",
    documented: 'Messages that are requeued or rejected together keep their order',
    explains: (seen) =>
      isConfinedTo(
        seen,
        (queue) => has(seen, queue, 'max-priority') && hasMet(seen, queue, 'rejection of mixed priorities'),
      ),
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
    name: "an auto-delete queue takes its last consumer's messages back",
    reason:
      'RabbitMQ deletes them with the queue. Here a length limit or a time to live can still dead-letter them first.',
    documented: "An auto-delete queue takes back its last channel's unacknowledged messages",
    explains(seen) {
      const isGone = (queue: string): boolean =>
        stepsOf(seen.steps, 'queue').some(({ name, autoDelete }) => name === queue && autoDelete) &&
        seen.polymq[`queue ${queue}`]?.length === 0;
      return (
        isConfinedTo(seen, isGone) &&
        differingQueues(seen).every((queue) => volumeOf(seen.polymq, queue) > volumeOf(seen.reference, queue))
      );
    },
  },
  {
    name: 'which of the consumers that are freed together comes first',
    reason: 'The protocol leaves it open. RabbitMQ takes them in the order in which they ran out of credit.',
    documented: 'When settlements that arrive together free several consumers, their order is not defined',
    explains(seen) {
      const bodies = (view: Seen['polymq'], queue: string): string =>
        deliveredFrom(view, queue).sort().join();
      const queues = differingQueues(seen);
      return (
        queues.length > 0 &&
        hasSameVolumes(seen) &&
        queues.every(
          (queue) =>
            hasMet(seen, queue, 'mixed acknowledgement') &&
            bodies(seen.reference, queue) === bodies(seen.polymq, queue),
        )
      );
    },
  },
  {
    name: 'a waiting consumer gets a dead letter that its queue has no room for',
    reason: 'RabbitMQ drops it although it would never wait in the queue.',
    documented: 'A waiting consumer gets a dead letter even if its queue has a limit of 0',
    explains(seen) {
      const hasNoRoom = (queue: string): boolean =>
        (queue.startsWith('@d') || seen.steps.at(-1)?.do === 'settle') &&
        (has(seen, queue, 'max-length', 0) || has(seen, queue, 'max-length-bytes', 0));
      return differingQueues(seen).some(
        (queue) => hasNoRoom(queue) && volumeOf(seen.polymq, queue) > volumeOf(seen.reference, queue),
      );
    },
  },
  {
    name: "unbinding another connection's exclusive queue",
    reason: 'RabbitMQ checks the owner only if the binding exists.',
    documented: "Unbinding another connection's exclusive queue fails even if there is no such binding",
    explains({ steps, reference, polymq }) {
      const last = steps.at(-1)!;
      if (last.do !== 'unbind') return false;
      const [theirs, ours] = [reference, polymq].map((view) => view[`channel ${last.channel}`]?.[0]);
      return theirs === 'queue.unbind-ok' && ours === 'closed with 405 [50.50]';
    },
  },
  {
    name: "a publish's copy and its own dead letter reach one queue",
    reason: 'They come from two sources, whose order the protocol leaves open.',
    documented: 'A dead letter may overtake a copy of the same publish',
    explains(seen) {
      const hasExtraKeys = stepsOf(seen.steps, 'publish').some(({ messages }) =>
        messages.some(({ headers }) => headers?.['CC'] ?? headers?.['BCC']),
      );
      const usesOwnKeys = (queue: string): boolean =>
        has(seen, queue, 'dead-letter-exchange', '') &&
        !has(seen, queue, 'dead-letter-routing-key') &&
        isLimited(seen, queue);
      return (
        hasExtraKeys &&
        queuesOf(seen).some(usesOwnKeys) &&
        differingQueues(seen).length > 0 &&
        hasSameVolumes(seen)
      );
    },
  },
  {
    name: "a closing channel's messages return to a queue and to its dead-letter queue",
    reason: 'The two queues take them back independently, in an order that the protocol leaves open.',
    documented:
      'A dead letter may also overtake messages that return to its queue when the same channel closes',
    explains: (seen) =>
      /close|disconnect/.test(seen.steps.at(-1)!.do) &&
      differingQueues(seen).length > 0 &&
      hasSameVolumes(seen) &&
      differingQueues(seen).every(
        (queue) =>
          queue.startsWith('@d') &&
          isLimited(seen, pairOf(queue)[0]!) &&
          Object.values(seen.polymq).some((lines) =>
            lines.some((line) => line.endsWith(`/${queue} redelivered`)),
          ),
      ),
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
    name: 'a settlement for a deleted queue has no effect',
    reason:
      'RabbitMQ applies it to another message in a new queue of the same name, which is then lost or repeated.',
    documented: 'Settling a message of a deleted queue has no effect on a new queue of that name',
    explains: (seen) => isConfinedTo(seen, (queue) => hasMet(seen, queue, 'stale settlement')),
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
  {
    name: "a transaction outlasts a queue's deletion",
    reason:
      'RabbitMQ closes the channel or the connection if the queue was classic, although it stores the other messages. For a quorum queue it does what Polymq does.',
    documented: 'A commit succeeds if one of its queues has been deleted since the publish',
    explains({ steps, reference, polymq }) {
      const last = steps.at(-1)!;
      if (last.do !== 'commit') return false;
      const isOwn = (step: Step): boolean => step.do !== 'policy' && step.channel === last.channel;
      const begin = steps
        .slice(0, -1)
        .findLastIndex((step) => isOwn(step) && /commit|rollback|close/.test(step.do));
      const first = steps.findIndex((step, at) => at > begin && isOwn(step) && step.do === 'publish');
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
];

function isRefusedOrConfined(seen: Seen, test: (queue: string) => boolean): boolean {
  const last = seen.steps.at(-1)!;
  const isOutcome = (name: string): boolean =>
    name.startsWith('publish') || (last.do === 'commit' && name === `channel ${last.channel}`);
  return differingObservers(seen).some(isOutcome) || isConfinedTo(seen, test);
}

export const CLUSTER_DIFFERENCES: readonly Difference<Step>[] = [SHARED_PREFETCH];
