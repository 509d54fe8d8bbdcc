// The leader of a FIFO topic's ledger decides the topic's order and detects its duplicates, so other nodes send it their publishes.
import { json } from '../../../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../../../core/ports/services.ts';
import type { Input } from '../../shared/calls/input.ts';
import type { Published } from './fan-out.ts';
import type { Publication } from './publication.ts';

/** Publish parameters that are valid and authorized. */
export interface AdminBatch {
  readonly topic: string;
  readonly senderId: string;
  readonly inputs: readonly Input[];
}

export interface SentPublication extends Omit<Publication, 'values' | 'attributes'> {
  readonly attributes: readonly { name: string; dataType: string; value: string | { base64: string } }[];
}

type FifoPublish = readonly [topic: string, senderId: string, publications: readonly SentPublication[]];

/** Publishes the admin API's messages. The answer has their ids. */
export const ADMIN_PUBLISH = declareService<Call<AdminBatch, readonly string[]>>({
  name: 'aws-admin-publish',
  since: '0.8.0',
  target: 'leader',
  request: json(),
  answer: json(),
});

/** Publishes the messages of routes and targets. */
export const FIFO_PUBLISH = declareService<Call<FifoPublish, readonly Published[]>>({
  name: 'aws-fifo-publish',
  since: '0.8.0',
  target: 'leader',
  request: json(),
  answer: json(),
});
