import type { OutageMode } from '../ports/faults.ts';

type Follower = (mode: OutageMode | undefined) => Promise<unknown>;

/** The test API's outage, which the ports of all connectors follow. */
export class Outage {
  readonly #followers: Follower[] = [];
  #mode: OutageMode | undefined;

  get mode(): OutageMode | undefined {
    return this.#mode;
  }

  follow(follower: Follower): void {
    this.#followers.push(follower);
  }

  /** Undefined ends the outage. Resolves when every port has followed. */
  async set(mode: OutageMode | undefined): Promise<void> {
    this.#mode = mode;
    await Promise.all(this.#followers.map((follower) => follower(mode)));
  }

  /** Closes the connections that hang, so that their unread requests never take effect. */
  async dropHanging(): Promise<void> {
    if (this.#mode === 'hang') await this.set('refuse');
  }
}
