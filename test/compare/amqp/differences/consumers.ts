import type { Difference } from '../../suite.ts';
import { differingObservers, mapLines } from '../../views.ts';
import { stepsOf, type Step } from '../steps.ts';
import {
  deliveredFrom,
  differingQueues,
  differsOnlyInQueues,
  has,
  hasMet,
  hasSameMessages,
  isConfinedTo,
  isOneAhead,
  isQuorum,
  isUnimplemented,
  mayDropByOrder,
  pairOf,
  queuesOf,
  readyOf,
  surplusOf,
  type Seen,
} from './situation.ts';

/** Whether the queues differ only in how far each has got with its deliveries. */
function differsInProgress(seen: Seen): boolean {
  return (
    hasSameMessages(seen, true) &&
    differingQueues(seen).every((queue) => mayDropByOrder(seen, queue) || isOneAhead(seen, queue))
  );
}

export const SHARED_PREFETCH: Difference<Step> = {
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
      deliveries(seen.reference) === deliveries(seen.polymq) &&
      differsInProgress(seen)
    );
  },
};

export const CONSUMER_DIFFERENCES: readonly Difference<Step>[] = [
  {
    name: "whether a no-ack consumer gets a queue's last messages under a shared prefetch",
    reason:
      'It competes with the others while a place is free. If it empties the queue, that place stays free.',
    documented: 'which of them gets a free place is not defined',
    explains: (seen) =>
      seen.steps.at(-1)?.do === 'settle' &&
      isConfinedTo(seen, (queue) => hasMet(seen, queue, 'shared prefetch')) &&
      differingQueues(seen).every(
        (queue) =>
          stepsOf(seen.steps, 'consume').some((one) => one.noAck && one.queue === queue) &&
          !hasMet(seen, queue, 'shared prefetch exceeded') &&
          readyOf(seen.reference, queue) + readyOf(seen.polymq, queue) === 0 &&
          deliveredFrom(seen.reference, queue).join() === deliveredFrom(seen.polymq, queue).join(),
      ) &&
      differsOnlyInQueues(seen),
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
      ) && hasSameMessages(seen),
  },
  {
    name: 'a single active consumer ends with its channel while it is being replaced',
    reason:
      'If the delivery limit removes its last message, RabbitMQ puts it back on standby, and then gives it messages that no client gets.',
    documented:
      'A single active consumer whose channel closes while it is being replaced gets no more messages',
    explains(seen) {
      const isReplaced = (queue: string): boolean =>
        stepsOf(seen.steps, 'consume')
          .flatMap((step) => (step.queue === queue ? (step.priority ?? 0) : []))
          .some((priority, at, all) => priority > Math.min(...all.slice(0, at)));
      const queues = differingQueues(seen);
      return (
        /close|disconnect/.test(seen.steps.at(-1)!.do) &&
        queues.length > 0 &&
        queues.every(
          (queue) =>
            isQuorum(seen, queue) &&
            has(seen, queue, 'single-active-consumer') &&
            has(seen, queue, 'delivery-limit') &&
            isReplaced(queue) &&
            readyOf(seen.reference, queue) < readyOf(seen.polymq, queue),
        )
      );
    },
  },
  SHARED_PREFETCH,
  {
    name: 'which consumer gets the backlog when a shared prefetch is raised or ends',
    reason:
      'The protocol leaves it open. RabbitMQ resumes all consumers together, and Polymq one after the other. The channel gets the same messages in the same order.',
    documented: 'Nor is it defined how they divide a backlog when that prefetch is raised or ends',
    explains(seen) {
      const withoutTags = (view: Seen['polymq']): Seen['polymq'] =>
        mapLines(view, (line) => line.replace(/^c\d+:/, ''));
      const untagged = { reference: withoutTags(seen.reference), polymq: withoutTags(seen.polymq) };
      return (
        seen.steps.at(-1)?.do === 'qos' &&
        differingQueues(seen).every((queue) => hasMet(seen, queue, 'shared prefetch')) &&
        differingObservers(untagged).length === 0
      );
    },
  },
  {
    name: 'what a new shared prefetch counts',
    reason:
      'RabbitMQ counts the gets that are unsettled when it is set, and never frees their places. It leaves out what an open transaction has settled, and frees those places later.',
    documented:
      "A global prefetch counts consumers' deliveries until their settlement is committed, and never a `basic.get`",
    explains: (seen) =>
      isConfinedTo(seen, (queue) => hasMet(seen, queue, 'shared prefetch after a get or in a transaction')) &&
      differsInProgress(seen),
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
        isConfinedTo(seen, (queue) => isLate(queue) || hasMet(seen, queue, 'shared prefetch')) &&
        differsInProgress(seen)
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
      ) && hasSameMessages(seen),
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
        hasSameMessages(seen) &&
        queues.every(
          (queue) =>
            hasMet(seen, queue, 'mixed acknowledgement') &&
            bodies(seen.reference, queue) === bodies(seen.polymq, queue),
        )
      );
    },
  },
  {
    name: 'a settlement for a deleted queue has no effect',
    reason:
      'RabbitMQ applies it to another message in a new queue of the same name, which is then lost or repeated.',
    documented: 'Settling a message of a deleted queue has no effect on a new queue of that name',
    explains(seen) {
      const settled = (queue: string): number =>
        (seen.polymq['situations'] ?? []).filter((line) => line.startsWith(`${queue}: stale settlement`))
          .length;
      // Each such settlement removes or repeats at most one message.
      const isWithin = (queue: string): boolean =>
        pairOf(queue).some((one) => Math.abs(surplusOf(seen, queue)) <= settled(one));
      return (
        isConfinedTo(seen, (queue) => settled(queue) > 0) &&
        differsOnlyInQueues(seen) &&
        differingQueues(seen).every(isWithin)
      );
    },
  },
];
