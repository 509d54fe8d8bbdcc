import { SystemIds } from '../../../../base/ids.ts';
import { keyOf, type QueueName } from '../steps.ts';
import type { Link } from './link.ts';
import { EXCLUSIVE, OWN_PREFIX } from './own-queues.ts';
import type { SourceApi } from './source-api.ts';

/**
 * Reads how often clients have polled each queue with `basic.get`. RabbitMQ's statistics have no count for a queue that nobody has
 * polled, and none while they are off or late. So they are believed only while they show the command's poll of a queue of its own.
 */
export class PollCounts {
  readonly #api: SourceApi;
  readonly #isAccepted: boolean;
  readonly #probe = OWN_PREFIX + new SystemIds().uuid();

  /** If the risk `isAccepted`, a missing count means that nobody polls. */
  constructor(api: SourceApi, isAccepted: boolean) {
    this.#api = api;
    this.#isAccepted = isAccepted;
  }

  /** `link` leads to `vhost`. Resolves with undefined if the counts are unknown. */
  async read(vhost: string, link: Link): Promise<((queue: QueueName) => number) | undefined> {
    const statistics = await this.#api.queueStatistics();
    const countOf = (queue: QueueName): number => {
      const { get = 0, get_no_ack = 0, get_empty = 0 } = statistics.get(keyOf(queue))?.message_stats ?? {};
      return get + get_no_ack + get_empty;
    };
    if (this.#isAccepted || countOf({ vhost, name: this.#probe }) > 0) return countOf;
    // If this fails, the counts stay unknown, and each queue says so.
    await link
      .use(async (channel) => {
        await channel.assertQueue(this.#probe, EXCLUSIVE);
        await channel.get(this.#probe);
      })
      .catch(() => undefined);
    return undefined;
  }
}
