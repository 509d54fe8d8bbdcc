import { realTime } from '../../base/clock.js';
import { keepingNumbers, stringifyExactJson } from '../../base/exact-json.js';
import { BrokerError } from '../../core/errors.js';
import { ON_CONTROLLER } from '../../core/ports/placement.js';
import type { PublishCall } from '../messages/publish.js';
import type { Caller, ResourceRequest, ResourceServiceParts } from './types.js';
import { LeaderCall, TEXT_CODEC, type Codec } from '../../connectors/kit/forwarding/leader-call.js';
import { UNKNOWN_HOST } from '../../core/access/resource.js';

/** A step of `polymq migrate`. The route has checked that the caller is an administrator. */
interface MigrationCall {
  readonly do: 'migrate';
  readonly product: string;
  readonly step: string;
  readonly body: unknown;
}

type Request = ResourceRequest | PublishCall | MigrationCall;

type Call = [Caller, Request];

const SERVICE = 'admin.resources';
const READS: ReadonlySet<Request['do']> = new Set(['kinds', 'list', 'get', 'history', 'topology']);
/** How long a read waits for the controller to have a leader. That leader may take longer to answer. */
const READ_WAIT_MS = 3_000;

/** The numbers in a definition keep every digit. */
const CALL_CODEC: Codec<Call> = {
  encode: (call) => TEXT_CODEC.encode(stringifyExactJson(call)),
  decode(bytes) {
    const text = TEXT_CODEC.decode(bytes);
    const call = JSON.parse(text) as Call;
    return call[1].do === 'publish' || call[1].do === 'migrate' ? call : keepingNumbers(call, text);
  },
};

/** A node of 0.7.0 forwards a publish without its caller's origin. */
const WITHOUT_ORIGIN = { origin: UNKNOWN_HOST };

const ANSWER_CODEC: Codec<unknown> = {
  encode: (value) => TEXT_CODEC.encode(JSON.stringify(value ?? null)),
  decode: (bytes): unknown => JSON.parse(TEXT_CODEC.decode(bytes)),
};

/**
 * Answers the admin API's requests about resources. In a cluster they run on the controller's leader, under the caller's access
 * rules, because only that node has a current registry and runs every connector.
 */
export class ResourceService {
  readonly #parts: ResourceServiceParts;
  readonly #call: LeaderCall<Call, unknown>;

  constructor(parts: ResourceServiceParts) {
    this.#parts = parts;
    this.#call = new LeaderCall(parts.placement, {
      name: SERVICE,
      request: CALL_CODEC,
      answer: ANSWER_CODEC,
      run: ([caller, request]) => this.#runHere({ ...WITHOUT_ORIGIN, ...caller }, request),
    });
  }

  stop(): void {
    this.#call.stop();
  }

  async run(caller: Caller, request: Request): Promise<unknown> {
    if (!READS.has(request.do)) return this.#call.call(ON_CONTROLLER, [caller, request]);
    const wait = new AbortController();
    const timer = realTime(this.#parts.clock).after(READ_WAIT_MS, () => wait.abort());
    try {
      return await this.#call.call(ON_CONTROLLER, [caller, request], wait.signal);
    } catch (error) {
      if (BrokerError.from(error).kind !== 'unavailable' || this.#parts.placement.isHere(ON_CONTROLLER))
        throw error;
      // Without the controller's leader, this node still knows all but AMQP's transient resources.
      return await this.#runHere(caller, request);
    } finally {
      timer.cancel();
    }
  }

  async #runHere(caller: Caller, request: Request): Promise<unknown> {
    if (request.do === 'migrate') {
      const steps = await (await this.#parts.open()).migrationFrom(request.product)?.load();
      if (steps !== undefined) return steps(caller.clientId, request.step, request.body, caller.origin);
      throw new BrokerError(
        'not-found',
        `No enabled connector replaces '${request.product}'. Enable its protocol, for example with serve --all.`,
      );
    }
    if (request.do === 'publish') {
      const { runPublish } = await import('../messages/publish.js');
      const client = this.#parts.gate.clientOf(caller.clientId, caller.origin);
      return runPublish(this.#parts, { client, senderId: caller.senderId }, request);
    }
    const { runRequest } = await import('./requests.js');
    return runRequest(this.#parts, caller, request);
  }
}
