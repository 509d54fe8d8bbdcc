/* Waits for the storage quota, and raises and ends the memory alarm. */
import { amqp, type AmqpClient } from '../../support/uniform-clients/amqp.ts';
import type { Scene } from './scene.ts';
import { ALARM_BYTES, NARROW, NARROW_BYTES } from './setups.ts';

const SMALL_PIECES = 5;
const SMALL_PIECE_BYTES = ALARM_BYTES / 16;
/** Moves that may free memory go on up to 1.25 times the limit. The two sizes end below and above that. */
const LAST_PIECE_BYTES = { low: ALARM_BYTES * (12 / 16), high: ALARM_BYTES * (63 / 64) };

export function awaitQuota(scene: Scene, isUsedUp: boolean): Promise<void> {
  return scene.awaitMetric(
    isUsedUp ? 'the quota to be used up' : 'room under the quota',
    `storage_quota_used_bytes\\{.*"${NARROW}".*\\}`,
    (bytes) => (isUsedUp ? bytes >= NARROW_BYTES : bytes < NARROW_BYTES),
  );
}

/** Messages of a non-durable queue, whose bodies count towards the memory limit. */
export class Ballast {
  readonly #scene: Scene;
  readonly #queue: string;
  readonly #client: AmqpClient;

  static async open(scene: Scene): Promise<Ballast> {
    const name = `${scene.name}-ballast`;
    await scene.create('amqp-queue', { name, durable: false });
    return new Ballast(scene, name, await scene.connect(amqp));
  }

  private constructor(scene: Scene, queue: string, client: AmqpClient) {
    this.#scene = scene;
    this.#queue = queue;
    this.#client = client;
  }

  async raiseAlarm(height: keyof typeof LAST_PIECE_BYTES): Promise<void> {
    const sizes = [...Array<number>(SMALL_PIECES).fill(SMALL_PIECE_BYTES), LAST_PIECE_BYTES[height]];
    for (const bytes of sizes) await this.#client.send(this.#queue, [{ body: Buffer.alloc(bytes) }]);
    await this.#scene.awaitMetric('the memory alarm', 'memory_alarm', (value) => value === 1);
  }

  /** Consumes the pieces one by one. */
  async endAlarm(): Promise<void> {
    for (let i = 0; i <= SMALL_PIECES; i++) await this.#client.channel.get(this.#queue, { noAck: true });
    await this.#scene.awaitMetric('the end of the memory alarm', 'memory_alarm', (value) => value === 0);
  }
}
