import type { ChannelName } from '../../../core/channel-name.ts';
import { json } from '../../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../../core/ports/services.ts';

/** A node that takes longer is left out, and its clients are judged by their commits alone. */
const FETCH_POSITIONS_WAIT_MS = 3_000;

/** One connection in one partition. It crosses nodes as JSON. */
export interface FetchPosition {
  /** See `clientKeyOf`. */
  readonly client: string;
  readonly log: ChannelName;
  /** The offset that its last fetch asked for, and the one after the records that it got. */
  asked: number;
  next: number;
  /** The offset from which it last fetched records again, and how often it has done that from there. */
  repeatedAt: number;
  repeats: number;
}

/** Where some clients fetch through a node. The request has their keys. */
export const FETCH_POSITIONS = declareService<Call<readonly string[], readonly FetchPosition[] | undefined>>({
  name: 'kafka.fetch-positions',
  since: '0.9.0',
  target: 'node',
  request: json(),
  answer: json(),
  timeoutMs: () => FETCH_POSITIONS_WAIT_MS,
  isOptional: true,
});
