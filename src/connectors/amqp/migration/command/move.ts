import { describeError } from '../../../../core/errors.ts';
import type { Clock } from '../../../../base/clock.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import type { CallStep, QueueName, Requests } from '../steps.ts';
import type { Link } from './link.ts';
import type { ConsumerWatch } from './consumer-watch.ts';

/** The two brokers. */
export interface Endpoints {
  /** The id of RabbitMQ's cluster. */
  readonly source: string;
  readonly clock: Clock;
  readonly call: CallStep;
  linkTo(vhost: string): Link;
}

/** Brings the messages of one queue or stream to Polymq, a batch at a time. */
export abstract class Move {
  readonly target: Requests['room'];
  moved = 0;
  /** What RabbitMQ had ready at the last look, and at the first. */
  ready = 0;
  backlog: number | undefined;
  /** Absent if moving takes nothing from anybody, as with a stream. */
  readonly consumers: ConsumerWatch | undefined;
  /** Why a broker that works does not let messages move. */
  refusal: string | undefined;
  /** Why the last attempt failed. */
  failure: string | undefined;
  /** Says where messages went that are not in their own queue. */
  detour: string | undefined;
  protected readonly endpoints: Endpoints;
  protected readonly link: Link;
  protected batchSize = 1;
  #restsUntil = 0;

  constructor(endpoints: Endpoints, { vhost, name }: QueueName, consumers?: ConsumerWatch) {
    this.consumers = consumers;
    this.endpoints = endpoints;
    this.link = endpoints.linkTo(vhost);
    this.target = { vhost, name, source: endpoints.source };
  }

  /** Moves batches until there are no more or its turn is over. It does not reject. */
  async takeTurn(): Promise<void> {
    const { clock } = this.endpoints;
    const startedAt = clock.now();
    if (startedAt < this.#restsUntil) return;
    try {
      let before: number;
      do {
        before = this.moved;
        this.refusal = await this.moveBatch();
        this.failure = undefined;
      } while (this.moved > before && clock.now() < startedAt + MIGRATION_LIMITS.turnMs);
    } catch (caught) {
      this.failure = describeError(caught).split('\n')[0];
    }
    if ((this.failure ?? this.refusal) !== undefined) this.rest();
  }

  /** Ends the pause after a failure or a refusal. */
  wake(): void {
    this.#restsUntil = 0;
  }

  /** Resolves with the refusal, if there is one. */
  protected abstract moveBatch(): Promise<string | undefined>;

  protected rest(): void {
    this.#restsUntil = this.endpoints.clock.now() + MIGRATION_LIMITS.retryMs;
  }
}

/** Gives each move one turn, and resolves with the number of messages that moved. */
export async function takeTurns(moves: readonly Move[]): Promise<number> {
  const waiting = moves.values();
  let moved = 0;
  const work = async (): Promise<void> => {
    for (const move of waiting) {
      const before = move.moved;
      await move.takeTurn();
      moved += move.moved - before;
    }
  };
  await Promise.all(Array.from({ length: MIGRATION_LIMITS.parallelQueues }, work));
  return moved;
}

/** Many idle queues are asked less often, so that RabbitMQ gets at most about 500 questions a second. */
export function idlePauseMs(moves: readonly Move[]): number {
  return Math.max(MIGRATION_LIMITS.pollMs, 2 * moves.length);
}
