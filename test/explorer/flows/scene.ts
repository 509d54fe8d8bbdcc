import type { Client, Endpoint, Protocol } from '../../support/uniform-clients/client.ts';
import type { Violation } from '../compare.ts';
import { countQueues } from '../invariants.ts';
import { HttpError } from '../world/broker.ts';
import type { World } from '../world/world.ts';

/** The resources, clients and background work of one flow. */
export class Scene {
  readonly world: World;
  readonly name: string;
  /** Background work ends when this is set. */
  isOver = false;
  readonly #removals: (() => Promise<unknown>)[] = [];
  readonly #work: Promise<void>[] = [];
  readonly #uninterruptible: Promise<void>[] = [];
  readonly #failure = Promise.withResolvers<never>();

  constructor(world: World, name: string) {
    this.world = world;
    this.name = name;
  }

  /** Plays the flow, which fails as soon as its background work does. After a success, it removes the resources. */
  async run(play: () => Promise<void>): Promise<void> {
    try {
      await Promise.race([play(), this.#failure.promise]);
    } finally {
      this.isOver = true;
      await Promise.allSettled(this.#uninterruptible);
    }
    this.world.cutClients();
    await Promise.all(this.#work);
    for (const remove of this.#removals.toReversed()) await remove();
  }

  inBackground(work: () => Promise<unknown>): void {
    this.#work.push(
      work().then(
        () => undefined,
        (error: unknown) => (this.isOver ? undefined : this.#failure.reject(error)),
      ),
    );
  }

  /** Even a failed flow waits for this work, such as the start of a process that somebody must stop. */
  toTheEnd(work: Promise<void>): Promise<void> {
    this.#uninterruptible.push(work);
    return work;
  }

  /** Always a new client. */
  connect<C extends Client>(protocol: Protocol<C>, endpoint: Endpoint = this.world.broker): Promise<C> {
    return this.world.connect({ connect: () => protocol.connect(endpoint) });
  }

  /** Creates a resource through the admin API, and returns its path there. */
  async create(kind: string, definition: object): Promise<string> {
    const { broker } = this.world;
    const { id } = await broker.api<{ id: string }>('POST', `/resources/${kind}`, definition);
    const path = `/resources/${kind}/${encodeURIComponent(id)}`;
    this.atEnd(() =>
      broker.api('DELETE', path).catch((error: unknown) => {
        // It may have gone with the resource that it belongs to.
        if (!(error instanceof HttpError && error.status === 404)) throw error;
      }),
    );
    return path;
  }

  update(path: string, changes: object): Promise<void> {
    return this.world.broker.api('PATCH', path, changes);
  }

  /** Removals run in reverse order. */
  atEnd(remove: () => Promise<unknown>): void {
    this.#removals.push(remove);
  }

  /** The number of messages in each queue, in any state. */
  async count(): Promise<Map<string, number>> {
    const queues = [...(await countQueues(this.world)).values()];
    return new Map(
      queues.map(({ channel, ready, inFlight, delayed }) => [channel, ready + inFlight + delayed]),
    );
  }

  /** Waits until a metric satisfies `test` on every node. `series` matches the end of its name, and its labels. */
  async awaitMetric(what: string, series: string, test: (value: number) => boolean): Promise<void> {
    const { broker } = this.world;
    for (const node of broker.nodes)
      await this.world.until(what, async () => {
        const page = await broker.metricsAt(node.port('api'));
        return test(Number(new RegExp(`^polymq_${series} (\\S+)`, 'm').exec(page)?.[1]));
      });
  }

  /** Repeats `step` until `isDone`. Patience runs out only while no step makes progress. */
  async advanceUntil(
    isDone: () => boolean | Promise<boolean>,
    step: () => Promise<boolean>,
    stuck: () => Violation,
  ): Promise<void> {
    while (!this.isOver && !(await isDone()))
      await this.world.untilNo(async () =>
        this.isOver || (await step()) || (await isDone()) ? undefined : stuck(),
      );
  }
}
