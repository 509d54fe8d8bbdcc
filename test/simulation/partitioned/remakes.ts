import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { Change } from '../../../src/core/registry/types.ts';
import { Violation } from '../history.ts';
import { idOf } from '../node.ts';
import { isStored, orRefusal, type Calls } from './calls.ts';
import { SPARE } from './channels.ts';
import type { PartitionedWorld } from './world.ts';

const AGAIN = 'again' as ChannelName;
const PAUSE_MS_MAX = 150;

/**
 * A client that repeatedly creates a queue, fills it, peeks into it and deletes it. Each call goes to a random node as
 * soon as the previous one has ended.
 */
export class Remakes {
  readonly #world: PartitionedWorld;
  readonly #calls: Calls;
  /** The version of the registry record that is written with each change, so that a late duplicate is refused. */
  #version = 0;
  /** The messages that were stored in the deleted queues. */
  readonly #old = new Set<string>();
  /** How many times the queue was created and deleted. */
  rounds = 0;

  constructor(world: PartitionedWorld) {
    this.#world = world;
    this.#calls = world.calls;
  }

  async run(): Promise<void> {
    const { random } = this.#world;
    while (!this.#world.isEnding) {
      const at = random.chance(0.2) ? ({ at: 'home' } as const) : {};
      await this.#change({ do: 'create-queue', channel: AGAIN, ...at });
      const direct = await this.#send(`r${this.rounds}`, [AGAIN]);
      await this.#calls.pause(random.below(PAUSE_MS_MAX));
      await this.#checkContent(direct);
      const forwarded = await this.#sendThroughOutbox(`p${this.rounds}`);
      await this.#change({ do: 'delete-queue', channel: AGAIN });
      for (const id of [direct, forwarded]) if (id !== undefined) this.#old.add(id);
      this.rounds++;
    }
  }

  async #change(change: Change): Promise<void> {
    const changes = [
      { do: 'put', kind: 'round', key: AGAIN, value: 0, expected: this.#version++ } as const,
      change,
    ];
    for (let tries = 0; ; tries++) {
      const answer = await this.#calls.make(
        await this.#calls.anyMember(),
        `${change.do} ${AGAIN}`,
        (broker) => orRefusal(broker.change(changes), 'precondition', 'already-exists'),
      );
      if (answer === 'refused' && tries === 0) throw new Violation(`${change.do} of ${AGAIN} is refused`);
      if (answer !== undefined) return;
      await this.#calls.pause(PAUSE_MS_MAX);
    }
  }

  /** Returns the id if the send was confirmed. */
  async #send(id: string, channels: readonly ChannelName[]): Promise<string | undefined> {
    const messages = channels.map((channel) => ({ channel, body: Buffer.from(id) }));
    const version = this.#version;
    const what = `send ${id} to ${channels.join()}`;
    const outcomes = await this.#calls.make(await this.#calls.anyMember(), what, (broker) =>
      broker.send(messages, { form: 'send', together: true }),
    );
    // Once the deletion has been requested, any answer is correct.
    return version === this.#version && isStored(outcomes?.at(-1), what) ? id : undefined;
  }

  /**
   * Sends through an outbox. Returns the id as soon as the other copy shows that the batch is stored, when the outbox
   * message may still be in flight.
   */
  async #sendThroughOutbox(id: string): Promise<string | undefined> {
    this.#calls.supervise(this.#send(id, [SPARE, AGAIN]));
    const request = {
      channel: SPARE,
      max: 100,
      waitMs: PAUSE_MS_MAX,
      dispatchMode: { kind: 'auto' },
    } as const;
    const found = await this.#calls.make(await this.#calls.anyMember(), `receive of ${SPARE}`, (broker) =>
      broker.receive(request),
    );
    return found?.map(({ message }) => idOf(message)).find((one) => one === id);
  }

  async #checkContent(sent: string | undefined): Promise<void> {
    const found = await this.#calls.make(
      await this.#calls.anyMember(),
      `peek into ${AGAIN}`,
      async (broker) => {
        const ids = (await broker.peek(AGAIN, 100)).map(({ message }) => idOf(message));
        await broker.refresh([AGAIN]);
        return { ids, ready: broker.queueStats(AGAIN)?.ready };
      },
    );
    if (found === undefined) return;
    const { ids, ready = -1 } = found;
    const old = ids.find((id) => this.#old.has(id));
    if (old !== undefined) throw new Violation(`${AGAIN} has ${old} of the queue that was deleted`);
    if (sent !== undefined && !ids.includes(sent)) throw new Violation(`${sent} was confirmed and is gone`);
    if (ready < ids.length) throw new Violation(`${AGAIN} counts ${ready} messages and has ${ids.length}`);
  }
}
