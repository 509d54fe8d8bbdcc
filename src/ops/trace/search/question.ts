// What the nodes of a cluster ask and answer during a search. Both travel as JSON.
import type { Filter } from '../../messages/filter.ts';
import type { Forgotten, TracedEvent } from '../store.ts';

/** A channel as the access rules know it. */
export type Place = Pick<TracedEvent, 'resource' | 'resourceKind' | 'owner'>;

/** The events that a search may look at. */
export interface Scope {
  /** The places that the caller may read, by `placeKey`. Absent: all. */
  readonly places?: readonly string[] | undefined;
  /** The caller, if it may not read everything. Messages are decoded only with the schemas that it may read. */
  readonly clientId?: string | undefined;
  /** A pattern for the event's channel or the one that the message was meant for. */
  readonly channel?: string | undefined;
}

export type SearchQuestion = Scope &
  (
    | { readonly find: 'places' }
    /** The messages that may have a problem: up to `max` each of the failed, the filtered and the waiting ones. */
    | { readonly find: 'suspects'; readonly max: number }
    /** The newest `max` messages that match, among all or among those with these ids. */
    | {
        readonly find: 'matches';
        readonly filter: Filter;
        readonly ids?: readonly string[] | undefined;
        readonly max: number;
      }
  );

export interface Preview {
  readonly text: string;
  readonly bytes: number;
  readonly encodings?: readonly string[] | undefined;
}

/** A message that a node has found, by one of its events. */
export interface Hit {
  readonly messageId: string;
  readonly at: number;
  readonly sequence: number;
  readonly preview?: Preview | undefined;
  /** Of a suspect: how many of its channel come before it. The channels take turns, so that a noisy one cannot hide the others. */
  readonly rank?: number | undefined;
}

export interface Findings {
  readonly places?: readonly Place[];
  readonly hits?: readonly Hit[];
  /** The node has more than `max`. */
  readonly hasMore?: boolean;
  /** The messages that could not be compared, because their content was not kept. */
  readonly withoutContent?: number;
  /** The messages that did not match, but of which only a part could be compared. */
  readonly cut?: number;
  /** The messages that did not match, and whose schema could not be used, with the reason for one of them. */
  readonly undecoded?: number;
  readonly whyUndecoded?: string | undefined;
  /** The refused messages that did not match, and of which the trace has only the beginning or nothing. */
  readonly refusedUnread?: number;
}

export interface SearchAnswer extends Findings {
  readonly forgotten?: Forgotten | undefined;
  /** The search ran into a limit, and has not read the events up to this time. */
  readonly unreadUntil?: number | undefined;
}

export function placeKey({ resource, resourceKind = 'queue', owner }: Place): string {
  return `${resourceKind} ${resource}${owner === undefined ? '' : ` ${owner}`}`;
}
