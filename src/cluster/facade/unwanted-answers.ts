import { utf8 } from '../../base/bytes.ts';
import { LinkedMap } from '../../base/linked-map.ts';
import type { LeaseHolder } from '../../core/reclaim-types.ts';
import type { Member } from '../contract.ts';
import type { HolderChecks } from '../holder-checks.ts';
import type { Links } from '../remote/links.ts';

const SERVICE = 'site.unwanted';
/**
 * How many of the latest forwarded calls a leader remembers. A node reports an unwanted answer as soon as it arrives, so
 * older calls are not needed.
 */
const CALLS_MAX = 10_000;
const NOTHING = new Uint8Array(0);

/**
 * Tells a leader which answers to forwarded calls arrived after their clients had given up. The leases in those answers last
 * until their deadlines, but do not count as deliveries. Cancelling the call is not enough, because the cancellation may
 * cross the answer.
 */
export class UnwantedAnswers {
  readonly close: () => void;
  readonly #links: Links;
  readonly #holders: HolderChecks;
  /** By the calling node and its number for the call. */
  readonly #calls = new LinkedMap<string, { isWanted: boolean }>();
  #lastNumber = 0;

  constructor({ links, holders }: { readonly links: Links; readonly holders: HolderChecks }) {
    this.#links = links;
    this.#holders = holders;
    this.close = links.serve(SERVICE, async (body, _signal, from) => {
      const call = this.#calls.get(`${from.id} ${utf8(body, 0, body.length)}`);
      if (call !== undefined) call.isWanted = false;
      return NOTHING;
    });
  }

  /**
   * On the calling node: runs `call`, which must send the given number to the leader. Reports the answer as unwanted if
   * `signal` has fired by then.
   */
  async call<T>(leader: Member, signal: AbortSignal, call: (number: number) => Promise<T>): Promise<T> {
    const number = ++this.#lastNumber;
    const answer = await call(number);
    // Ignore a failure. The leader then counts those deliveries.
    if (signal.aborted) this.#links.call(leader, SERVICE, Buffer.from(String(number))).catch(() => undefined);
    return answer;
  }

  /**
   * On the leader: returns the holder of the leases in a call's answer. Only a call with a number can be reported as
   * unwanted.
   */
  holderOf({ id: node }: Member, number: number | undefined): LeaseHolder {
    if (number === undefined) return this.#holders.of(node);
    const call = { isWanted: true };
    this.#calls.set(`${node} ${number}`, call);
    this.#calls.trim(CALLS_MAX);
    return { node, causeOfExpiry: () => (call.isWanted ? this.#holders.causeOfExpiry(node) : 'unsent') };
  }
}
