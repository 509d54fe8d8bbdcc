import { AMQP_LIMITS } from '../../../../src/connectors/amqp/config.ts';
import type { Difference, View } from '../../suite.ts';
import { mapLines } from '../../views.ts';
import { stepsOf, type Step } from '../steps.ts';
import {
  differsOnlyInQueues,
  expires,
  has,
  isConfinedTo,
  isLimited,
  isQuorum,
  messagesOf,
  queuesOf,
  readyOf,
  settingsOf,
  volumeOf,
  type Seen,
} from './situation.ts';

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

/** Whether Polymq alone has refused messages for a limited queue, all behind a body that uses up a consumer's window. */
function isRefusedBehindLargeBody(seen: Seen): boolean {
  const last = seen.steps.at(-1)!;
  if (last.do !== 'publish' || (last.messages[0]?.padding ?? 0) < AMQP_LIMITS.consumerWindowBytes)
    return false;
  const behind = last.messages.slice(1).map(({ body }) => `publish ${body}`);
  const refused = refusedOnlyIn(seen.polymq, seen.reference);
  const hasConsumer = (queue: string): boolean =>
    stepsOf(seen.steps, 'consume').some((one) => one.queue === queue);
  return (
    refused.length > 0 &&
    refused.every((name) => behind.includes(name)) &&
    queuesOf(seen).some((queue) => isLimited(seen, queue) && hasConsumer(queue))
  );
}

/** Whether the difference is in what a full quorum queue with `reject-publish` accepts, or in what follows from that. */
function differsAtLimit(seen: Seen): boolean {
  const { steps, reference, polymq } = seen;
  const last = steps.at(-1)!;
  const isAsked = (queue: string): boolean =>
    isQuorum(seen, queue) && isLimited(seen, queue) && has(seen, queue, 'overflow', 'reject-publish');
  const asked = queuesOf(seen).filter(isAsked);
  const [ours, theirs] = [refusedOnlyIn(polymq, reference), refusedOnlyIn(reference, polymq)];
  // A failed commit leaves no trace of its messages, and a short time to live none of a full queue.
  const unseen = (queue: string): number =>
    last.do === 'commit' || expires(seen, queue) ? messagesOf(seen).length : 0;
  const isFull = (queue: string): boolean => mayBeFull(seen, queue, unseen(queue));
  if (ours.length > 0) return asked.some(isFull);
  // RabbitMQ goes on refusing until a fifth of the limit is free.
  if (theirs.length > 0) return asked.length > 0;
  // No confirm shows the refusal of a dead letter, on a channel without confirms, or if another queue refuses too.
  const isAllConfirmed =
    last.do === 'publish' &&
    last.messages.every(({ body }) => polymq[`publish ${body}`]?.[0] === 'basic.ack');
  const mayDifferUnseen = (queue: string): boolean =>
    !isAllConfirmed ||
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
    name: "a quorum queue's limit is exact",
    reason:
      'RabbitMQ refuses publishes only after the limit has been passed, by a number that depends on timing, and until a fifth of it is free.',
    documented: 'With `reject-publish`, a quorum queue refuses exactly what exceeds its limit',
    explains: differsAtLimit,
  },
  {
    name: 'a consumer makes no room while a large delivery is being written',
    reason:
      'It may have stopped reading. Over TCP on loopback the write ends at once, but with TLS or I/O threads it ends in a later turn.',
    documented: 'a consumer that has more than 1 MiB of unwritten deliveries makes no room for publishers',
    explains: isRefusedBehindLargeBody,
  },
  {
    name: "a get's count of a quorum queue leaves out what then expires",
    reason: 'RabbitMQ counts before it expires the messages that were behind the one that it delivers.',
    documented: 'The count in `basic.get-ok` leaves out the expired messages that the get brings to the head',
    rewrite(seen) {
      const last = seen.steps.at(-1)!;
      if (last.do !== 'get' || !isQuorum(seen, last.queue) || !expires(seen, last.queue))
        return seen.reference;
      const left = readyOf(seen.reference, last.queue);
      return mapLines(seen.reference, (line, observer) =>
        Number(/^basic\.get-ok (\d+)$/.exec(line)?.[1]) > left &&
        seen.polymq[observer]?.includes(`basic.get-ok ${left}`)
          ? `basic.get-ok ${left}`
          : line,
      );
    },
  },
  {
    name: 'a message that expires at once takes room while it is stored',
    reason:
      'RabbitMQ expires it before it takes the next publish. Polymq admits a burst together, and confirms only what it has stored.',
    documented: 'A message with an `expiration` of 0 takes room until it is stored',
    explains(seen) {
      const { steps, reference, polymq } = seen;
      const last = steps.at(-1)!;
      if (last.do !== 'publish' || !last.messages.slice(0, -1).some(({ expiration }) => expiration === 0))
        return false;
      const isExceeded = (queue: string): boolean =>
        settingsOf(seen, queue, 'overflow').some((mode) => String(mode).startsWith('reject')) &&
        mayBeFull(seen, queue, last.messages.length - 1);
      return (
        refusedOnlyIn(polymq, reference).length > 0 &&
        refusedOnlyIn(reference, polymq).length === 0 &&
        queuesOf(seen).some(isExceeded)
      );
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
