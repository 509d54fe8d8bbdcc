/** What the simulation checks. Each violation names one of them. */
export type Rule =
  /** A confirmed or committed message is delivered, dead-lettered or returned. */
  | 'loss'
  /** The same for a message whose queue is being deleted. */
  | 'loss at a deletion'
  /** A message reaches only the queues that the confirmed definitions give it, and a delayed one never early. */
  | 'routing'
  | 'order'
  | 'order with a shared prefetch'
  /** What was on its way to a consumer that has left goes to its successor before any later message. */
  | 'order at a hand-over'
  /** A message is not delivered again while a consumer holds it, and its transaction can still be committed. */
  | 'held'
  /** An acknowledged message is not delivered again. */
  | 'acknowledged'
  /** No two messages of a queue are delivered with the same sequence, so a late acknowledgement cannot remove the wrong one. */
  | 'tokens'
  /** A single active or exclusive consumer is the only one, and keeps its place. */
  | 'active'
  | 'prefetch'
  /** Only a requeue, or the end of its consumer, counts towards a message's delivery limit. */
  | 'count'
  | 'transaction'
  /** Of two conflicting changes only one succeeds, and a queue stays while it is used. */
  | 'definitions'
  /** Trouble on one node closes, cancels and refuses nothing on another. */
  | 'clients'
  | 'workers';

/** The states that the seeds of a run must reach between them. Otherwise the rules would hold because nothing has tested them. */
export const RARE_STATES = [
  'a message is held across a hand-over',
  'a message is held across a failover',
  'an acknowledgement during a change of leader',
  'a requeue during a change of leader',
  'a publish during a change of leader',
  'a publish is confirmed by its acknowledgement',
  "an early delivery is restored from its consumer's node",
  'a commit during a change of leader',
  'a commit across a change of leader',
  'a deletion during a hand-over',
  'a deletion during a failover',
  'a publish meets a deletion',
  'a publish is returned',
  'a publish reaches the alternate exchange',
  'a message reaches its delivery limit',
  'a shared prefetch is exhausted',
  'a single active consumer stays across a change of leader',
  'a single active consumer is replaced',
  'an exclusive consumer stays across a change of leader',
  'a change of definitions while the controller has no leader',
  'the node of an exclusive queue fails',
  'a delayed message waits across a change of the controller',
  "a shovel's source changes its leader",
  'a worker drains because its partition has moved',
  'a worker follows another on its node',
  'a direct reply crosses nodes',
  'a fault during a start',
  'a fault during a stop',
  'a silent host returns',
  'the bucket has no leader',
  'a second fault before the recovery',
] as const;

export type RareState = (typeof RARE_STATES)[number];
