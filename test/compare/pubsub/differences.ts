/* Where the emulator departs from Google's documentation, or that leaves a choice. */
import type { Difference, Outcome, View } from '../suite.ts';
import { INVALID } from './generate.ts';
import type { Step, SubscriptionSettings } from './steps.ts';

type Seen = Outcome<Step>;

const hasStatuses = ({ reference, polymq }: Seen, emulator: string, ours: string): boolean =>
  reference['status']?.[0] === emulator && polymq['status']?.[0] === ours;

function settingsOf({ steps }: Seen): SubscriptionSettings {
  const step = steps.at(-1)!;
  return 'settings' in step ? step.settings : {};
}

function hasInvalidValue(step: Step): boolean {
  if (step.do === 'topic') return INVALID.topicRetention.includes(step.retention ?? '');
  if (step.do === 'publish') return step.messages.length === 0;
  if (!('settings' in step)) return false;
  const { ackDeadlineSeconds = 10, messageRetentionDuration = '', deadLetterPolicy } = step.settings;
  return (
    (step.do === 'update' && Object.keys(step.settings).length === 0) ||
    INVALID.ackDeadline.includes(ackDeadlineSeconds) ||
    INVALID.retention.includes(messageRetentionDuration) ||
    INVALID.attempts.includes(deadLetterPolicy?.maxDeliveryAttempts ?? 0)
  );
}

/** For a step that changes nothing on either server. */
const oursIf =
  (applies: (seen: Seen, step: Step) => boolean) =>
  (seen: Seen): View =>
    applies(seen, seen.steps.at(-1)!)
      ? { ...seen.reference, status: seen.polymq['status']! }
      : seen.reference;

export const DIFFERENCES: readonly Difference<Step>[] = [
  {
    name: 'the emulator lists a missing topic',
    reason: 'Google answers NOT_FOUND for a resource that does not exist.',
    documented: 'lists the subscriptions and snapshots of a missing topic',
    rewrite: oursIf((seen, step) => step.do === 'list' && hasStatuses(seen, 'OK', 'NOT_FOUND')),
  },
  {
    name: 'a request has two faults',
    reason: 'Google does not document which of them it reports.',
    documented: 'may report another of two faults',
    rewrite: oursIf((seen, step) => {
      const statuses = [seen.reference, seen.polymq].map((view) => view['status']?.[0] ?? 'OK');
      if (statuses.includes('OK')) return false;
      return statuses.includes('ALREADY_EXISTS') || (statuses.includes('NOT_FOUND') && hasInvalidValue(step));
    }),
  },
  {
    name: 'the status for too few or too many attempts',
    reason: "Google's documentation names no status, and programs may rely on the released one.",
    documented: 'answers `OUT_OF_RANGE`',
    rewrite: oursIf((seen) => hasStatuses(seen, 'OUT_OF_RANGE', 'INVALID_ARGUMENT')),
  },
  {
    name: 'the status for a deleted schema',
    reason: 'Google documents that the publish fails, but names no status.',
    documented: 'after its schema was deleted',
    rewrite: oursIf(
      (seen, step) => step.do === 'publish' && hasStatuses(seen, 'NOT_FOUND', 'FAILED_PRECONDITION'),
    ),
  },
  {
    name: 'a snapshot without a topic',
    reason: "A snapshot needs its topic's messages. Google does not document the case.",
    documented: 'whose topic was deleted',
    explains: (seen) =>
      seen.steps.at(-1)!.do === 'snapshot' &&
      hasStatuses(seen, 'OK', 'FAILED_PRECONDITION') &&
      seen.steps.some((step) => step.do === 'delete' && step.kind === 'topics'),
  },
  {
    name: 'the emulator counts attempts from a new policy on',
    reason: 'Google documents `delivery_attempt` as one more than all nacks and expired deadlines.',
    documented: 'counts only the attempts since a dead-letter policy was added',
    explains({ steps, reference, polymq }) {
      const last = steps.at(-1)!;
      const lines = (view: View): string =>
        JSON.stringify(Object.entries(view).sort()).replaceAll(/attempt=\d+/g, '');
      const addsPolicy = (step: Step): boolean =>
        last.do === 'pull' &&
        step.do === 'update' &&
        step.name === last.subscription &&
        'deadLetterPolicy' in step.settings;
      return steps.some(addsPolicy) && lines(reference) === lines(polymq);
    },
  },
  {
    name: "the emulator gives a new subscription its topic's retained messages",
    reason:
      'Google documents that a subscription gets the messages from before its creation only through a seek.',
    documented: 'gives a new subscription the messages that its topic retains',
    explains({ steps, reference, polymq }) {
      const last = steps.at(-1)!;
      if (last.do !== 'pull') return false;
      const earlier = steps.slice(
        0,
        steps.findLastIndex((step) => step.do === 'subscription' && step.name === last.subscription) + 1,
      );
      const retains = (topic: string): boolean =>
        earlier.some((step) => step.do === 'topic' && step.name === topic && step.retention !== undefined);
      const retained = earlier.flatMap((step) =>
        step.do === 'publish' && retains(step.topic) ? step.messages : [],
      );
      const later = (view: View): string =>
        Object.values(view)
          .flat()
          .filter((line) => !retained.some(({ n }) => line.startsWith(`{"n":${n},`)))
          .sort()
          .join();
      const count = (view: View): number => Object.values(view).flat().length;
      return count(reference) > count(polymq) && later(reference) === later(polymq);
    },
  },
  {
    name: 'the emulator marks a message that it cannot dead-letter',
    reason: "Google documents the dead letter's attributes only for a message that was forwarded.",
    documented: "adds a dead letter's attributes to a message that stays",
    explains({ steps, reference, polymq }) {
      const lines = (view: View): string[] => Object.values(view).flat();
      const unmarked = (view: View): string =>
        lines(view)
          .map((line) => line.replaceAll(/ CloudPubSubDeadLetter\S+/g, ''))
          .sort()
          .join();
      const marks = (view: View): number =>
        lines(view).filter((line) => line.includes(' CloudPubSub')).length;
      return (
        steps.some((step) => step.do === 'delete' && step.kind === 'topics') &&
        marks(reference) > marks(polymq) &&
        unmarked(reference) === unmarked(polymq)
      );
    },
  },
  {
    name: "the emulator fails to dead-letter to a subscription's own topic",
    reason: 'UNKNOWN is an internal error.',
    documented: 'can fail a pull with `UNKNOWN`',
    explains: (seen) => seen.steps.at(-1)!.do === 'pull' && hasStatuses(seen, 'UNKNOWN', 'OK'),
  },
  {
    name: 'the emulator accepts a short ack deadline',
    reason: 'The documentation of `ack_deadline_seconds` gives a minimum of 10 seconds.',
    documented: 'accepts an ack deadline below 10 seconds',
    explains: (seen) =>
      settingsOf(seen).ackDeadlineSeconds === 9 && seen.polymq['status']?.[0] === 'INVALID_ARGUMENT',
  },
  {
    name: 'the emulator keeps messages for 7 days',
    reason: "The documentation of a subscription's `message_retention_duration` allows 31 days.",
    documented: "refuses a subscription's retention above 7 days",
    explains: (seen) =>
      settingsOf(seen).messageRetentionDuration === '2678400s' &&
      seen.reference['status']?.[0] === 'INVALID_ARGUMENT',
  },
  {
    name: 'the emulator cannot seek with ordering keys',
    reason: 'Google documents seeks on ordered subscriptions.',
    documented: 'cannot seek on an ordered subscription',
    explains: ({ steps, reference }) =>
      steps.at(-1)!.do === 'seek' && reference['status']?.[0] === 'UNIMPLEMENTED',
  },
];
