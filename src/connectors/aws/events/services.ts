import { json, TEXT } from '../../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../../core/ports/services.ts';
import type { RegistryEntry } from '../../../core/registry/types.ts';
import type { ReplayRecord } from '../event-model/events/records.ts';

export type Replay = RegistryEntry<ReplayRecord>;

/** Adds to a replay the progress that its archive's leader has. */
export const REPLAY_PROGRESS = declareService<Call<Replay, Replay>>({
  name: 'aws-replay-progress',
  since: '0.8.0',
  target: 'leader',
  request: json(),
  answer: json(),
});

/** Reserves the next request to the API destination with this key. The answer is the wait in ms. */
export const DESTINATION_TURN = declareService<Call<string, number>>({
  name: 'aws-destination-turn',
  since: '0.8.0',
  target: 'leader',
  request: TEXT,
  answer: json(),
});
