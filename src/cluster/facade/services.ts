import type { ChannelName } from '../../core/channel-name.ts';
import { FLAG, json } from '../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../core/ports/services.ts';

export interface OutboxSearch {
  readonly partition: number;
  readonly channels: readonly ChannelName[];
}

/** Finishes a partition's writes, and says whether its outboxes have a message for one of the channels. */
export const OUTBOX_SEARCH = declareService<Call<OutboxSearch, boolean>>({
  name: 'outbox.search',
  since: '0.8.0',
  target: 'leader',
  request: json(),
  answer: FLAG,
});
