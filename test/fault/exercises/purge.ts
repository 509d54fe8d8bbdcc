import { readSequence } from '../../../bench/client/body.js';
import { NativeConnection } from '../../../bench/client/native.js';
import { sleep, untilDead, type Exercise, type Life } from '../exercise.js';
import { NativePoller } from '../native-poller.js';
import { NativeSender } from '../native-sender.js';
import { Violation } from '../track.js';
import { queueMessage } from './native.js';

const CHANNEL = 'fault.purge';
const BATCH = 200;
const PAUSE_MS_MAX = 4;

/** Sends and purges one batch at a time. After a crash, a batch must be either complete or gone. */
export class PurgeExercise implements Exercise {
  readonly name = 'purge';
  #next = 0;
  /** The first number of the batch that must exist: its send was confirmed, and its purge has not begun. */
  #certain: number | undefined;
  /** Batches below this were purged, and a later confirmed send proves it. */
  #goneBelow = 0;
  /** The batches that a check had begun to read before a stall interrupted it. */
  readonly #halfRead = new Set<number>();
  #purges = 0;

  async setUp(): Promise<void> {
    // The first message creates the queue.
  }

  async load(life: Life, isDead: () => boolean): Promise<void> {
    const connection = await NativeConnection.open(life.port('native-grpc'));
    const sender = new NativeSender(connection);
    await untilDead(isDead, async () => {
      const first = this.#next;
      this.#next += BATCH;
      await sender.send(Array.from({ length: BATCH }, (_, index) => queueMessage(CHANNEL, first + index)));
      this.#goneBelow = first;
      this.#certain = first;
      await sleep(life.random.below(PAUSE_MS_MAX));
      if (isDead()) return;
      // From here until the answer, a kill leaves the outcome of the purge open.
      this.#certain = undefined;
      const purged = await connection.ackAll(CHANNEL);
      if (purged !== BATCH) throw new Violation(`purge of ${BATCH} messages took ${purged}`);
      this.#purges++;
    });
  }

  killed(): void {
    // There is nothing to record, because `verify` decides by what it finds.
  }

  async verify(life: Life): Promise<void> {
    const connection = await NativeConnection.open(life.port('native-grpc'));
    const poller = new NativePoller(connection);
    const found = new Map<number, number>();
    const before = new Set(this.#halfRead);
    for (;;) {
      const poll = await poller.get(CHANNEL, 10 * BATCH, 1000);
      if (poll.messages.length === 0) break;
      for (const { body } of poll.messages) {
        const sequence = readSequence(body, 0);
        const first = sequence - (sequence % BATCH);
        found.set(first, (found.get(first) ?? 0) + 1);
        this.#halfRead.add(first);
      }
      poller.ackAll(poll);
    }
    connection.close();
    for (const [first, count] of found) {
      if (first < this.#goneBelow)
        throw new Violation(`purge: batch ${first} is gone for good and came back`);
      if (count !== BATCH && !before.has(first))
        throw new Violation(`purge: ${count} of the ${BATCH} messages of batch ${first} are left`);
    }
    if (this.#certain !== undefined && !this.#halfRead.has(this.#certain)) {
      throw new Violation(`purge: the confirmed batch ${this.#certain} is lost`);
    }
    this.#certain = undefined;
    this.#halfRead.clear();
  }

  summary(): string {
    return `${this.#purges} purges of ${BATCH}`;
  }
}
