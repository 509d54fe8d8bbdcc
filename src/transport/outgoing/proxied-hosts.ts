import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { realTime, type Clock } from '../../base/clock.ts';
import { addressRefusal, hostOf, resolvedRefusal, type CallRules } from './call-rules.ts';

/** Lookups share Node's thread pool with the journal, so the requests of this long share one. */
const VERDICT_MS = 1_000;

export interface HostProblem {
  readonly reason: string;
  /** False: the rules forbid the host. True: it cannot be checked now. */
  readonly allowed: boolean;
}

/**
 * Checks a host before a request that may go through a proxy. Node then does not call the socket's `lookup`, and the proxy may choose any
 * address of the name. So all of them must be allowed, and a name that cannot be resolved here must be on the allow-list itself.
 */
export class ProxiedHosts {
  readonly #rules: CallRules;
  readonly #clock: Clock;
  readonly #verdicts = new Map<string, Promise<HostProblem | undefined>>();

  constructor(rules: CallRules, clock: Clock) {
    this.#rules = rules;
    this.#clock = realTime(clock);
  }

  /** Undefined if the URL may be called. Never rejects. */
  check(url: URL): Promise<HostProblem | undefined> {
    const { origin } = url;
    return this.#verdicts.getOrInsertComputed(origin, () =>
      this.#judge(url).finally(() => this.#clock.after(VERDICT_MS, () => this.#verdicts.delete(origin))),
    );
  }

  async #judge(url: URL): Promise<HostProblem | undefined> {
    const rules = this.#rules;
    const host = hostOf(url);
    let reason: string | undefined;
    try {
      reason =
        isIP(host) > 0
          ? addressRefusal(url, rules)
          : resolvedRefusal(url, await lookup(host, { all: true }), rules);
    } catch (error) {
      if (rules.allow.allowsName(host)) return undefined;
      const { code = 'ENOTFOUND' } = error as NodeJS.ErrnoException;
      const advice = `If only the proxy can resolve the name, list it in ${rules.allowSetting ?? 'the allow-list'}`;
      return { reason: `${code}. ${advice}`, allowed: true };
    }
    return reason === undefined ? undefined : { reason, allowed: false };
  }
}
