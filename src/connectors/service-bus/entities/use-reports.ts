import type { ServerContext } from '../../kit/hosting/protocol.js';
import { findEntity, type Entity } from './entity.js';

const SERVICE = 'servicebus-use';

/** Tells an entity's leader of a use that only another node has seen. Nothing is stored, because a new leader counts as a use. */
export class UseReports {
  /** By entity key: when this node last sent or received a report. */
  readonly times = new Map<string, number>();
  readonly stop: (() => void) | undefined;
  readonly #context: ServerContext;

  constructor(context: ServerContext) {
    const { placement, ownBroker, clock } = context;
    this.#context = context;
    this.stop = placement?.serve(SERVICE, {
      call: async (body) => {
        const entity = findEntity(ownBroker.registry, Buffer.from(body).toString());
        if (entity !== undefined) this.times.set(entity.key, clock.now());
        return new Uint8Array(0);
      },
    });
  }

  send({ key, channel }: Entity): void {
    const { placement, clock } = this.#context;
    this.times.set(key, clock.now());
    // The next use tries again.
    placement?.call(SERVICE, { queue: channel }, Buffer.from(key)).catch(() => this.times.delete(key));
  }
}
