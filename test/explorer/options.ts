/* The settings of a script's resources that few kinds have. */

/** `model/filters.ts` says what each one lets through. */
export type Filter =
  | 'red'
  | 'listed'
  | 'not-red'
  | 'unlisted'
  | 'prefixed'
  | 'suffixed'
  | 'any-case'
  | 'sized'
  | 'unsized'
  | 'either'
  | 'both'
  | 'large'
  | 'small'
  | 'range';

export interface Options {
  /** The size of the largest message, in place of the kind's. */
  sizeLimit: number;
  /** How long a receiver holds a message. Default: 5. */
  leaseMinutes: number;
  /** How long an id is remembered, or a record is safe from compaction. */
  windowMinutes: number;
  deduplicatesBodies: boolean;
  deduplicatesInGroup: boolean;
  /** It takes no messages, or none from clients. */
  isDisabled: boolean;
  /** It changes the messages that pass. */
  transforms: boolean;
  filtersBody: boolean;
  /** A correlation filter on this field replaces the SQL filter. */
  correlates: 'id' | 'correlationId' | 'contentType' | 'replyTo' | 'subject' | 'key' | 'attributes';
  dropsOnFilterError: boolean;
  /** The definition names its target by an ARN. */
  usesArn: boolean;
  /** The HTTP endpoint answers its first request, or all, with an error. */
  fails: 'once' | 'always';
  /** A policy of its own holds the arguments of the AMQP resource. */
  usesPolicy: boolean;
  /** A restart deletes it. */
  isTransient: boolean;
  /** It goes with its last consumer, binding or message. */
  deletesItself: boolean;
  /** A body must be JSON with the text `n`. */
  hasSchema: boolean;
  /** The age of a record starts a compaction, in place of the share of new bytes. */
  compactsByAge: boolean;
  hasOneConsumer: boolean;
  /** Which returns `retryMinutes` delays. Default: all. */
  retries: 'failed' | 'returned';
  /** The routing key of dead letters, or `own`. Default: `k1`. */
  deadLetterKey: string;
  /** With `rejectsWhenFull`: a refused message is dead-lettered. */
  keepsRefused: boolean;
  /** A dead letter waits until a queue takes it. */
  holdsDeadLetters: boolean;
  /** A Kafka topic replaces timestamps, refuses old ones, or takes future ones too. */
  times: 'replaced' | 'recent' | 'any';
  prefetch: number;
  acksEarly: boolean;
}
