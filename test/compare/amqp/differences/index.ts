/* Where a script may differ from RabbitMQ 4.2, or a cluster from one node, and why. */
import type { Difference } from '../../suite.ts';
import type { Step } from '../steps.ts';
import { CONSUMER_DIFFERENCES, SHARED_PREFETCH } from './consumers.ts';
import { DEAD_LETTER_DIFFERENCES } from './dead-letters.ts';
import { GROUP_DIFFERENCES } from './groups.ts';
import { QUEUE_DIFFERENCES } from './queues.ts';
import { ROUTING_DIFFERENCES } from './routing.ts';
import { TRANSACTION_DIFFERENCES } from './transactions.ts';

/** Rewrites apply in this order. The order of deliveries is compared only after their headers have been rewritten. */
export const SCRIPT_DIFFERENCES: readonly Difference<Step>[] = [
  ...DEAD_LETTER_DIFFERENCES,
  ...QUEUE_DIFFERENCES,
  ...CONSUMER_DIFFERENCES,
  ...ROUTING_DIFFERENCES,
  ...TRANSACTION_DIFFERENCES,
  ...GROUP_DIFFERENCES,
];

export const CLUSTER_DIFFERENCES: readonly Difference<Step>[] = [SHARED_PREFETCH];
