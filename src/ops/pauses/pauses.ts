import type { NodeBus } from '../../core/ports/node-bus.ts';
import { ON_CONTROLLER } from '../../core/ports/placement.ts';
import type { ServedBy } from '../../core/ports/services.ts';
import type { Json } from '../api/responses/json.ts';
import type { ResourceServiceParts } from '../resources/types.ts';
import { PAUSES, type PauseCall } from './services.ts';

/** Answers the admin API's requests to pause or resume a resource. They run on the controller's leader, which knows every resource. */
export class Pauses {
  readonly #bus: NodeBus;
  readonly #service: ServedBy<typeof PAUSES>;

  /** `bus` has all nodes, including the standbys of a cluster with one partition. */
  constructor(parts: ResourceServiceParts, bus: NodeBus) {
    this.#bus = bus;
    this.#service = PAUSES.serve(parts.placement, async (call) =>
      (await import('./pause.ts')).runPause(parts, call),
    );
  }

  async run(call: PauseCall): Promise<Json<'PauseReport'>> {
    if (call.action === 'pause') this.#bus.requireOnAllNodes(PAUSES);
    return this.#service.ask(ON_CONTROLLER, call);
  }

  stop(): void {
    this.#service.stop();
  }
}
