/*
 * Every way to store a message has a form, and its row in `FORM_RULES` says which checks apply to it (ADR-0099). A row must name every
 * check, and a check that does not apply in full must give its reason. test/property/core/admission tries every cell.
 */
import { isSharedBatch, isTransfer, type SendOptions } from '../../send-types.ts';

/** The checks of the admission, each with what a form may do instead. */
interface Exceptions {
  /** A broker that is draining takes no messages. */
  readonly stopping: 'skip';
  /** The limits on a message's size, and on a batch's size and length. */
  readonly size: 'skip';
  /**
   * Refuses messages during a disk or memory alarm. `while-room`: only once the reserve beyond the alarm is used up.
   * `own-check`: see `RewindMemory`.
   */
  readonly alarm: 'skip' | 'while-room' | 'own-check';
  /** A large batch is refused while the journal is slow, so that small ones still pass. */
  readonly flood: 'skip';
  /**
   * While memory is short, a queue that holds much of it is refused. `transient-only`: a queue that is not durable refuses its own
   * messages as a full queue does, and a durable one takes them.
   */
  readonly largeHolder: 'skip' | 'transient-only' | 'unless-source-is-larger';
  /**
   * A storage quota that is used up refuses the whole batch. `up-to-twice`: a quota that also counts the source refuses only
   * at twice its limit, and so does every quota if no source is named. `multiplied`: the same, but only for a message that
   * gets several copies.
   */
  readonly quota: 'skip' | 'per-message' | 'up-to-twice' | 'multiplied';
  /**
   * A queue at its length limit applies its overflow rule. A queue that drops its oldest messages does so after the arrival,
   * even with `skip`. `lossless`: the new message is refused instead of dropping any. `without-held`: the queue's own held
   * dead letters do not count. `except-routes`: a route's backlog takes the message beyond its limit. `dead-letter-only`:
   * so does every queue that cannot dead-letter it.
   */
  readonly room: 'skip' | 'lossless' | 'without-held' | 'except-routes' | 'dead-letter-only';
  /**
   * Like `room`, for a queue in another partition, which is asked only after the source has been removed. `on-arrival`:
   * nobody waits for its answer. A full queue then drops or passes on a dead letter. It dead-letters a confirmed send if it
   * can, and otherwise takes it beyond its limit.
   */
  readonly remoteRoom: 'skip' | 'on-arrival';
  /** `room` and `remoteRoom` also hold for the queues to which a log fans out. The log goes on without those that refuse. */
  readonly subscriberRoom: 'skip';
  /** The outbox for another partition is full. */
  readonly outbox: 'skip';
  /** The target queue does not exist. */
  readonly missingTarget: 'create';
  /** While the target's deletion is being written, the message waits in its source. `reroute`: see `RouteTargets`. */
  readonly deletion: 'skip' | 'reroute';
  /** The protocol of a batch log may refuse an event. */
  readonly logRules: 'skip';
}

export type Check = keyof Exceptions;

/** How each check treats the messages of one call. */
export type Form = { readonly [C in Check]: 'applies' | Exceptions[C] };

type Rules = {
  readonly [C in Check]: 'applies' | { readonly does: Exceptions[C]; readonly because: string };
};

function instead<const T>(does: T, because: string): { readonly does: T; readonly because: string } {
  return { does, because };
}

const FREES_SPACE = 'The messages that it removes may be the cause.';
const CANNOT_WAIT = instead('skip', 'A delivery that fails for it would use up its attempts.');
const PACED = instead('skip', 'It sends its next batch only when this one is stored.');
const MAY_WAIT = instead('unless-source-is-larger', 'It can wait, but must still empty a larger source.');
const BY_SENDER = instead('skip', 'Its sender has checked this, and waits if it must.');
const LOSSLESS = instead('lossless', 'Its source can keep the message, so none need be dropped for it.');
const ADMITTED = instead('skip', 'The message was admitted once, and the broker stores no more than before.');
const NO_SENDER = instead('skip', 'The message is confirmed, and there is no sender to refuse.');
const QUEUES_ONLY = instead('skip', 'Its target is never a log.');

const SEND: Rules = {
  stopping: 'applies',
  size: 'applies',
  alarm: 'applies',
  flood: 'applies',
  largeHolder: 'applies',
  quota: 'applies',
  room: 'applies',
  remoteRoom: 'applies',
  subscriberRoom: 'applies',
  outbox: 'applies',
  missingTarget: 'applies',
  deletion: instead('skip', 'It removes nothing, and its sender is told if the queue is gone.'),
  logRules: 'applies',
};

const SEND_WITH_ACKS: Rules = {
  ...SEND,
  alarm: instead('while-room', FREES_SPACE),
  flood: PACED,
  largeHolder: CANNOT_WAIT,
  quota: instead('up-to-twice', FREES_SPACE),
  deletion: 'applies',
};

const DUE: Rules = {
  ...SEND_WITH_ACKS,
  quota: instead('skip', 'Its messages are confirmed, and cannot wait.'),
};
const SHARED_SOURCE = 'It is confirmed, and waiting would hold up the messages for other queues behind it.';

const TRANSFER = { room: LOSSLESS, remoteRoom: BY_SENDER, deletion: 'applies', logRules: BY_SENDER } as const;
const WHOLE = instead('on-arrival', 'A batch that was stored as a whole cannot be refused in part.');

/** A stored message changes its queue. */
const MOVE: Rules = {
  stopping: instead('skip', 'Consumers settle their messages during a stop.'),
  size: ADMITTED,
  alarm: ADMITTED,
  flood: ADMITTED,
  largeHolder: ADMITTED,
  quota: instead(
    'skip',
    'Dead letters are stored at a quota, and an operator must be able to bring messages back.',
  ),
  room: instead(
    'skip',
    'A settlement cannot fail for one message. A caller that can wait reads `QueueStats.load`.',
  ),
  remoteRoom: NO_SENDER,
  subscriberRoom: NO_SENDER,
  outbox: ADMITTED,
  missingTarget: 'applies',
  deletion: 'applies',
  logRules: QUEUES_ONLY,
};

const ROUTED_DEAD_LETTER: Rules = {
  ...MOVE,
  quota: instead('multiplied', 'Only several copies store more than before.'),
  room: instead('without-held', 'Two full queues that dead-letter to each other would wait for ever.'),
  remoteRoom: instead('on-arrival', 'The dead letter has left its queue by then.'),
  deletion: instead('reroute', 'It goes where it would have gone after the deletion.'),
  logRules: NO_SENDER,
};

const CHECKED = instead('skip', 'Its sender has asked about each publish.');

/** `SendOptions` describes the forms up to `log-transfer`. */
export const FORM_RULES = {
  /** A client's send or append. */
  send: SEND,
  'independent-sends': {
    ...SEND,
    quota: instead('per-message', 'Its messages are independent of each other.'),
  },
  'checked-send': { ...SEND, quota: CHECKED },
  'leaving-send': {
    ...SEND,
    alarm: instead('while-room', 'Its node has read the publish, and cannot hold it any longer.'),
    flood: PACED,
    largeHolder: MAY_WAIT,
    quota: CHECKED,
  },
  shovel: { ...SEND_WITH_ACKS, largeHolder: MAY_WAIT, deletion: SEND.deletion },
  'shared-send': {
    ...SEND,
    flood: instead('skip', 'It holds the small sends of many publishers.'),
    largeHolder: instead('transient-only', 'Its sender has asked `memoryRefusal` about each publish.'),
    quota: CHECKED,
  },
  'shared-move': {
    ...SEND_WITH_ACKS,
    largeHolder: instead('skip', 'It cannot wait without stopping all its publishers.'),
    quota: CHECKED,
    deletion: SEND.deletion,
  },
  move: SEND_WITH_ACKS,
  due: DUE,
  'delay-ended': {
    ...DUE,
    room: instead('dead-letter-only', SHARED_SOURCE),
    remoteRoom: instead('on-arrival', SHARED_SOURCE),
  },
  transaction: { ...SEND_WITH_ACKS, quota: CHECKED },
  'queue-transfer': { ...SEND_WITH_ACKS, ...TRANSFER, largeHolder: MAY_WAIT },
  /** A transfer out of a log. It frees no space, because the log keeps its events. */
  'log-transfer': { ...SEND, ...TRANSFER, largeHolder: MAY_WAIT },
  /** A commit that settles deliveries. */
  commit: { ...SEND_WITH_ACKS, remoteRoom: WHOLE },
  'commit-of-sends': { ...SEND, remoteRoom: WHOLE, deletion: 'applies' },
  /** The settlement `move`. */
  settlement: MOVE,
  take: { ...MOVE, room: instead('skip', 'An operator has chosen the message and its target.') },
  /** A dead letter whose target is a channel. */
  'dead-letter': {
    ...MOVE,
    room: NO_SENDER,
    missingTarget: instead('create', 'The message would otherwise be dropped.'),
  },
  /** A dead letter whose target channel is not created if it is missing. See `DeadLetterSettings.inOrder`. */
  redrive: { ...MOVE, room: NO_SENDER },
  'routed-dead-letter': ROUTED_DEAD_LETTER,
  /** See `DeadLetterSettings.atLeastOnce`. */
  'held-dead-letter': {
    ...ROUTED_DEAD_LETTER,
    remoteRoom: instead('skip', 'The dead letter has left its queue by then, and must not be dropped.'),
    deletion: 'applies',
  },
  /** The records that a window has given up. They are retried until they are stored. */
  'window-dead-letter': {
    ...SEND_WITH_ACKS,
    ...TRANSFER,
    alarm: instead('while-room', 'The window cannot advance until they are stored.'),
    largeHolder: NO_SENDER,
    quota: instead(
      'up-to-twice',
      'They are stored at a quota as those of queues are, but their source stays in its log.',
    ),
    remoteRoom: NO_SENDER,
    deletion: instead('skip', 'It reaches queues only as the subscribers of a log.'),
    logRules: NO_SENDER,
  },
  /** A rewind restores events to a queue in the partition of their log. */
  seek: {
    ...MOVE,
    stopping: instead('skip', 'It is atomic, so a stop that cuts it short changes nothing.'),
    alarm: instead('own-check', 'It needs memory, but writes only references, and may free space.'),
    room: instead('skip', 'It replaces the whole content of the queue.'),
    deletion: instead('skip', 'The log keeps its events.'),
  },
  /**
   * A batch that arrives from another partition's outbox, where it waits if it is refused. Whether a full queue may refuse a
   * message was decided by the form of its first admission.
   */
  intake: {
    ...MOVE,
    stopping: 'applies',
    alarm: instead('while-room', 'It empties the outbox of its source.'),
    largeHolder: instead('skip', 'Refusing one queue would stop the outbox for all others.'),
    room: 'applies',
    remoteRoom: instead('skip', 'A message that is forwarded again keeps the rule of its first admission.'),
    logRules: NO_SENDER,
  },
} as const satisfies Record<string, Rules>;

const AS_A_WHOLE = 'Its fan-out was admitted as a whole, and must finish.';
const PART = {
  alarm: instead('while-room', AS_A_WHOLE),
  flood: PACED,
  largeHolder: instead('skip', AS_A_WHOLE),
  quota: instead('skip', AS_A_WHOLE),
} as const;

/** What the other `SendOptions` change in a form. */
export const AMENDMENTS = {
  'create-missing': { missingTarget: instead('create', 'Its protocol creates queues on first use.') },
  'all-or-nothing': { remoteRoom: WHOLE },
  /** A shared batch that has acks. */
  'with-acks': { deletion: 'applies' },
  /** See `AdmittedFanOut`. A full queue refuses its own copy, which does not refuse the fan-out. */
  part: { ...PART, room: instead('except-routes', AS_A_WHOLE) },
  /** A part whose form lets no full queue drop a copy. */
  'confirmed-part': PART,
  'part-with-room': { ...PART, room: instead('skip', AS_A_WHOLE), remoteRoom: instead('skip', AS_A_WHOLE) },
} as const satisfies Record<string, Partial<Rules>>;

export type FormName = keyof typeof FORM_RULES;
export type Amendment = keyof typeof AMENDMENTS;

function withoutReasons(rules: Partial<Rules>): Partial<Form> {
  const modes = Object.entries(rules).map(([check, rule]) => [check, rule === 'applies' ? rule : rule.does]);
  return Object.fromEntries(modes) as Partial<Form>;
}

export const FORMS = Object.fromEntries(
  Object.entries(FORM_RULES).map(([name, rules]) => [name, withoutReasons(rules)]),
) as Readonly<Record<FormName, Form>>;

/** Each combination is made once, so that a send allocates none. */
const amendedForms = new Map<Form, Map<Amendment, Form>>();

export function amended(form: Form, amendment: Amendment): Form {
  const known = amendedForms.get(form)?.get(amendment);
  if (known !== undefined) return known;
  const made = { ...form, ...withoutReasons(AMENDMENTS[amendment]) };
  amendedForms.set(form, (amendedForms.get(form) ?? new Map<Amendment, Form>()).set(amendment, made));
  return made;
}

/** The form that a send names, with the amendments of its other options. */
export function formOfSend(options: SendOptions): Form {
  let form = FORMS[options.form];
  if (isSharedBatch(options) && options.acks.length > 0) form = amended(form, 'with-acks');
  if (options.createMissing === true) form = amended(form, 'create-missing');
  if (options.allOrNothing === true && !isTransfer(options)) form = amended(form, 'all-or-nothing');
  const { partOf } = options;
  if (partOf === undefined) return form;
  if (partOf.hasRoom) return amended(form, 'part-with-room');
  return amended(form, form.room === 'dead-letter-only' ? 'confirmed-part' : 'part');
}
