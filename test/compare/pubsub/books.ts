import type { History } from '../../support/history/history.ts';
import { audit, type Claim } from '../../support/history/named-history.ts';

interface Account {
  /** Undefined once the topic is deleted. */
  topic: string | undefined;
  readonly claims: Map<string, Claim>;
}

/** What each subscription must still have, by what its clients have been told. Dead letters are left to the comparison. */
export class Books {
  readonly #accounts = new Map<string, Account>();
  readonly #published: string[] = [];

  get subscriptions(): readonly string[] {
    return [...this.#accounts.keys()];
  }

  subscribed(subscription: string, topic: string): void {
    this.#accounts.set(subscription, { topic, claims: new Map() });
  }

  deleted(name: string): void {
    this.#accounts.delete(name);
    for (const account of this.#accounts.values()) if (account.topic === name) account.topic = undefined;
  }

  published(topic: string, message: string): void {
    this.#published.push(message);
    for (const account of this.#accounts.values())
      if (account.topic === topic) account.claims.set(message, 'owed');
  }

  note(subscription: string, message: string, claim: Claim): void {
    this.#accounts.get(subscription)?.claims.set(message, claim);
  }

  /** A seek may restore any message so far, and acknowledge any unless it goes to the past. */
  sought(subscription: string, keepsBacklog: boolean): void {
    const claims = this.#accounts.get(subscription)?.claims;
    for (const message of this.#published)
      if (!keepsBacklog || claims?.get(message) !== 'owed') claims?.set(message, 'possible');
  }

  isComplete(subscription: string, found: readonly string[]): boolean {
    const claims = [...this.#accounts.get(subscription)!.claims];
    return claims.every(([message, claim]) => claim !== 'owed' || found.includes(message));
  }

  audit(subscription: string, found: readonly string[]): History {
    return audit(subscription, this.#accounts.get(subscription)!.claims, found);
  }
}
