import { realTime } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import { ON_CONTROLLER } from '../../core/ports/placement.ts';
import type { Json } from '../api/responses/json.ts';
import { DECLARATION_RUNS, type RunCall } from '../declarations/services.ts';
import type { Caller, DryRunnable, ResourceServiceParts } from './types.ts';
import type { ServedBy } from '../../core/ports/services.ts';
import { RESOURCES, type AdminRequest } from './services.ts';

const READS: ReadonlySet<AdminRequest['do']> = new Set(['kinds', 'list', 'get', 'history', 'topology']);
/** How long a read waits for the controller to have a leader. That leader may take longer to answer. */
const READ_WAIT_MS = 3_000;
/** Dry runs take turns, because each holds a copy of all definitions. This many may run or wait. */
const DRY_RUNS_MAX = 32;

/**
 * Answers the admin API's requests about resources. In a cluster they run on the controller's leader, under the caller's access
 * rules, because only that node has a current registry and runs every connector.
 */
export class ResourceService {
  readonly #parts: ResourceServiceParts;
  readonly #service: ServedBy<typeof RESOURCES>;
  readonly #runs: ServedBy<typeof DECLARATION_RUNS>;
  #dryRuns = 0;
  #lastDryRun: Promise<unknown> = Promise.resolve();

  constructor(parts: ResourceServiceParts) {
    this.#parts = parts;
    this.#service = RESOURCES.serve(parts.placement, ([caller, request]) => this.#runHere(caller, request));
    this.#runs = DECLARATION_RUNS.serve(parts.placement, (call) => parts.declarations.run(call));
  }

  /** For `polymq plan` and `apply`. */
  declare(call: RunCall): Promise<Json<'DeclarationRun'>> {
    return this.#runs.ask(ON_CONTROLLER, call);
  }

  async dryRun(caller: Caller, of: DryRunnable): Promise<Json<'ActionReport'>> {
    return fromCurrentLeader(
      (await this.run(caller, { do: 'dry-run', of })) as Json<'ActionReport'> | undefined,
    );
  }

  stop(): void {
    this.#runs.stop();
    this.#service.stop();
  }

  async run(caller: Caller, request: AdminRequest): Promise<unknown> {
    if (!READS.has(request.do)) return this.#service.ask(ON_CONTROLLER, [caller, request]);
    const wait = new AbortController();
    const timer = realTime(this.#parts.clock).after(READ_WAIT_MS, () => wait.abort());
    try {
      return await this.#service.ask(ON_CONTROLLER, [caller, request], wait.signal);
    } catch (error) {
      if (BrokerError.from(error).kind !== 'unavailable' || this.#parts.placement.isHere(ON_CONTROLLER))
        throw error;
      // Without the controller's leader, this node still knows all but AMQP's transient resources.
      return await this.#runHere(caller, request);
    } finally {
      timer.cancel();
    }
  }

  async #runHere(caller: Caller, request: AdminRequest): Promise<unknown> {
    if (request.do === 'migrate') {
      const steps = await (await this.#parts.open()).migrationFrom(request.product)?.load();
      if (steps !== undefined) return steps(caller.clientId, request.step, request.body, caller.origin);
      throw new BrokerError(
        'not-found',
        `No enabled connector replaces '${request.product}'. Enable its protocol, for example with serve --all.`,
      );
    }
    if (request.do === 'publish') {
      const { runPublish } = await import('../messages/publish.ts');
      const client = this.#parts.gate.clientOf(caller.clientId, caller.origin);
      return runPublish(this.#parts, { client, senderId: caller.senderId }, request);
    }
    const { runRequest } = await import('./requests.ts');
    const run = (): Promise<unknown> => runRequest(this.#parts, caller, request);
    return request.do === 'dry-run' && request.of.do !== 'purge' ? this.#inTurn(run) : run();
  }

  #inTurn(dryRun: () => Promise<unknown>): Promise<unknown> {
    if (this.#dryRuns >= DRY_RUNS_MAX)
      throw new BrokerError('unavailable', `${DRY_RUNS_MAX} dry runs are waiting already. Try again.`);
    this.#dryRuns++;
    const result = this.#lastDryRun.then(dryRun).finally(() => this.#dryRuns--);
    this.#lastDryRun = result.then(ignore, ignore);
    return result;
  }
}

function ignore(): void {}

/** During a rolling upgrade, a leader of 0.8.0 does nothing for a request that it does not know, and has no answer. */
export function fromCurrentLeader<T>(answer: T | null | undefined): T {
  if (answer !== undefined && answer !== null) return answer;
  throw new BrokerError(
    'unavailable',
    "The controller's leader runs an older version. Try again when it is upgraded.",
  );
}
