import { withoutCc } from '../../../clients/amqp/rabbitmq-differences.ts';
import type { Difference } from '../../suite.ts';
import { differingObservers, mapLines } from '../../views.ts';
import { stepsOf, type Step } from '../steps.ts';
import {
  differingQueues,
  expires,
  has,
  hasSameMessages,
  isConfinedTo,
  isLimited,
  isQuorum,
  messagesOf,
  pairOf,
  volumeOf,
} from './situation.ts';

const asFirstDelivery = (line: string): string =>
  line.replace(/x-delivery-count:l\d+, /, '').replace(/ redelivered$/, '');

export const DEAD_LETTER_DIFFERENCES: readonly Difference<Step>[] = [
  {
    name: 'a dead-letter routing key removes CC',
    reason: 'A program that republishes the dead letter would send it to the CC queues again.',
    documented: '`x-dead-letter-routing-key` removes the `CC` header',
    rewrite: (seen) =>
      mapLines(seen.reference, (line) => {
        const sources = [...line.matchAll(/ queue:S"(@\w+)"/g)].map(([, queue]) => queue!);
        // A dead letter outlasts its queue, and then its own routing key shows which declaration applied.
        const hadKey = stepsOf(seen.steps, 'queue').some(({ name, args }) => {
          const key = args?.['x-dead-letter-routing-key'];
          return (
            sources.includes(name) &&
            typeof key === 'string' &&
            line.replace(/ redelivered$/, '').endsWith(`/${key}`)
          );
        });
        return hadKey || sources.some((queue) => has(seen, queue, 'dead-letter-routing-key'))
          ? withoutCc([line])[0]!
          : line;
      }),
  },
  {
    name: "a quorum queue's time to live of 0 ends at once",
    reason:
      'RabbitMQ adds a millisecond, in which a burst can exceed the length limit. The dead letters and their order are the same.',
    documented: 'In a quorum queue, a time to live of 0 ends at once',
    rewrite: (seen) =>
      mapLines(seen.reference, (line, observer) => {
        const [, queue = ''] = / queue:S"(@\w+)", reason:S"maxlen"/.exec(line) ?? [];
        const expired = line.replaceAll('reason:S"maxlen"', 'reason:S"expired"');
        const hasNoTime = has(seen, queue, 'message-ttl', 0) || line.includes('original-expiration:S"0"');
        return isQuorum(seen, queue) && hasNoTime && seen.polymq[observer]?.includes(expired)
          ? expired
          : line;
      }),
  },
  {
    name: 'a dead letter starts a new delivery count',
    reason:
      'RabbitMQ marks the first delivery of a dead letter from a quorum queue as redelivered if it had failed in its previous queue.',
    documented: 'A dead letter starts with a new delivery count',
    rewrite(seen) {
      const ours = new Set(Object.values(seen.polymq).flat());
      return mapLines(seen.reference, (line, observer) => {
        const fresh = asFirstDelivery(line);
        const isDeadLetter = line.includes('x-death') && isQuorum(seen, observer.slice(-3));
        return isDeadLetter && !ours.has(line) && ours.has(fresh) ? fresh : line;
      });
    },
  },
  {
    name: "a closing channel's dead letter is not marked as redelivered",
    reason:
      'RabbitMQ may dispatch it to a consumer of the same channel, which never gets it, before its queue hears of the close.',
    documented: 'A dead letter that a closing channel causes is not marked as redelivered',
    rewrite(seen) {
      const consumers = stepsOf(seen.steps, 'consume');
      const sharesChannel = (source: string, target: string): boolean =>
        consumers.some(
          (one) =>
            one.queue === source &&
            consumers.some(
              ({ queue, channel, noAck }) => queue === target && channel === one.channel && !noAck,
            ),
        );
      return mapLines(seen.reference, (line, observer) => {
        const [, source = ''] = / queue:S"(@\w+)", reason:S"maxlen"/.exec(line) ?? [];
        const fresh = line.replace(/ redelivered$/, '');
        const ours = seen.polymq[observer] ?? [];
        return sharesChannel(source, observer.slice(-3)) && !ours.includes(line) && ours.includes(fresh)
          ? fresh
          : line;
      });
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
    name: "a publish's copy and its own dead letter reach one queue",
    reason: 'They come from two sources, whose order the protocol leaves open.',
    documented: 'A dead letter may overtake a copy of the same publish',
    explains(seen) {
      const keyLists = messagesOf(seen).map(({ key, headers = {} }) =>
        [key, headers['CC'] ?? [], headers['BCC'] ?? []].flat().map(String),
      );
      const usesOwnKeys = (queue: string): boolean =>
        has(seen, queue, 'dead-letter-exchange', '') &&
        !has(seen, queue, 'dead-letter-routing-key') &&
        isLimited(seen, queue);
      const getsBoth = (queue: string): boolean =>
        keyLists.some(
          (keys) => keys.includes(queue) && keys.some((key) => key !== queue && usesOwnKeys(key)),
        );
      return isConfinedTo(seen, getsBoth) && hasSameMessages(seen);
    },
  },
  {
    name: 'a message expires between two rejections that arrive together',
    reason:
      'The first rejection frees a consumer, which brings an expired message to the head. RabbitMQ drops it before it reads the second.',
    documented: 'Messages that are rejected together come before one that then reaches the head and expires',
    explains(seen) {
      const byReason = (lines: readonly string[] = []): string =>
        [true, false]
          .flatMap((isExpired) => lines.filter((line) => line.includes('reason:S"expired"') === isExpired))
          .join('\n');
      return (
        stepsOf(seen.steps, 'settle').some(({ settlements }) => settlements.length > 1) &&
        isConfinedTo(seen, (queue) => expires(seen, queue)) &&
        differingObservers(seen).every(
          (name) =>
            name.includes(' from @d') && byReason(seen.reference[name]) === byReason(seen.polymq[name]),
        )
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
      hasSameMessages(seen) &&
      differingQueues(seen).every(
        (queue) =>
          queue.startsWith('@d') &&
          isLimited(seen, pairOf(queue)[0]!) &&
          Object.values(seen.polymq).some((lines) =>
            lines.some((line) => line.endsWith(`/${queue} redelivered`)),
          ),
      ),
  },
];
