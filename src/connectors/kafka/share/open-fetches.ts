import type { ChannelName } from '../../../core/channel-name.ts';
import type { WindowRelease } from '../../../core/window-types.ts';

/** A member that keeps replacing its session leaves one with each. */
export const ABANDONED_FETCHES_MAX = 100;

interface OpenFetch {
  /** `unsent` while its response is prepared. `unconfirmed` after a response that the member may have given up waiting for. */
  readonly cause: 'unsent' | 'unconfirmed';
  /** The logs in which it has acquired a record's last delivery. Their leaders wait for the confirmation that it has arrived. */
  readonly lastDeliveriesIn: readonly ChannelName[];
}

/** The fetches of one member whose records are not known to have reached it. All others count as deliveries when its session ends. */
export class OpenFetches {
  readonly #byNumber = new Map<number, OpenFetch>();
  /** Those of the session that this one has replaced. No request can confirm them any more. */
  readonly #abandoned: WindowRelease['fetches'];

  constructor(replaced: OpenFetches | undefined) {
    this.#abandoned = replaced?.ends().slice(-ABANDONED_FETCHES_MAX) ?? [];
  }

  begin(fetch: number): void {
    this.#byNumber.set(fetch, { cause: 'unsent', lastDeliveriesIn: [] });
  }

  answeredLate(fetch: number, lastDeliveriesIn: readonly ChannelName[]): void {
    this.#byNumber.set(fetch, { cause: 'unconfirmed', lastDeliveriesIn });
  }

  end(fetch: number): void {
    this.#byNumber.delete(fetch);
  }

  /** A member continues its session only after it has read the last response. Returns and forgets the late ones. */
  takeLate(): (readonly [fetch: number, lastDeliveriesIn: readonly ChannelName[]])[] {
    const late = [...this.#byNumber].filter(([, { cause }]) => cause === 'unconfirmed');
    for (const [fetch] of late) this.end(fetch);
    return late.map(([fetch, { lastDeliveriesIn }]) => [fetch, lastDeliveriesIn]);
  }

  /** How their leases end if the session ends now. */
  ends(): WindowRelease['fetches'] {
    return [
      ...this.#abandoned,
      ...Array.from(this.#byNumber, ([fetch, { cause }]) => ({ fetch, end: { cause } })),
    ];
  }
}
