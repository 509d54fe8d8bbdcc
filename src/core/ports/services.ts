// The one way to make a request of another node and wait for its answer. See docs/adr/0104.
import type { Clock } from '../../base/clock.ts';
import { within } from '../../base/within.ts';
import { BrokerError } from '../errors.ts';
import type { NodeBus, ServiceName } from './node-bus.ts';
import { ON_CONTROLLER, type Placement, type RoutingTarget } from './placement.ts';
import type { Release } from './releases.ts';
import type { AnswerCodec, Codec } from './service-codecs.ts';

/** A request and its answer. A service with several kinds of requests has a union of these. */
export interface Call<Request = unknown, Answer = unknown> {
  readonly request: Request;
  readonly answer: Answer;
}

export type AnswerTo<Calls extends Call, Request> =
  Calls extends Call<infer Known, infer Answer> ? (Request extends Known ? Answer : never) : never;

type Handler<Calls extends Call, Context> = (
  request: Calls['request'],
  context: Context,
) => Calls['answer'] | Promise<Calls['answer']>;

/** A `BrokerError` reaches the caller with its kind and text. Like the name, the encodings must stay the same in every release. */
export interface Declaration<Calls extends Call> extends ServiceName {
  readonly request: Codec<Calls['request']>;
  readonly answer: AnswerCodec<Calls['answer']>;
}

/** A service that each node answers from its own memory. */
export interface NodeDeclaration<Calls extends Call> extends Declaration<Calls> {
  readonly target: 'node';
  timeoutMs(request: Calls['request'], asked: 'one' | 'all'): number;
  /** A node may run without the service. Its answer is then undefined, which the types of the answers must allow. */
  readonly isOptional?: true;
}

/** A service that runs on the node that leads a routing target, whichever node calls it. It also works on a single node. */
export interface LeaderDeclaration<Calls extends Call> extends Declaration<Calls> {
  readonly target: 'leader';
}

/** Declares a service. Export it from a module that `app/cluster/declared-services.ts` loads, so that the node announces it. */
export function declareService<Calls extends Call>(declaration: NodeDeclaration<Calls>): NodeService<Calls>;
export function declareService<Calls extends Call>(
  declaration: LeaderDeclaration<Calls>,
): LeaderService<Calls>;
export function declareService<Calls extends Call>(
  declaration: NodeDeclaration<Calls> | LeaderDeclaration<Calls>,
): Service<Calls> {
  return declaration.target === 'node' ? new NodeService(declaration) : new LeaderService(declaration);
}

/** The services among a module's exports. */
export function servicesIn(module: object): readonly ServiceName[] {
  return Object.values(module).filter((one): one is Service<Call> => one instanceof Service);
}

export abstract class Service<Calls extends Call> implements ServiceName {
  readonly name: string;
  readonly since: Release;
  readonly #declaration: Declaration<Calls>;

  constructor(declaration: Declaration<Calls>) {
    this.name = declaration.name;
    this.since = declaration.since;
    this.#declaration = declaration;
  }

  protected async answerBytes<Context>(
    handler: Handler<Calls, Context>,
    body: Uint8Array,
    context: Context,
  ): Promise<Uint8Array> {
    const { request, answer } = this.#declaration;
    try {
      return answer.encode(await handler(request.decode(body), context));
    } catch (caught) {
      const refusal = answer.encodeRefusal?.(caught);
      if (refusal === undefined) throw caught;
      return refusal;
    }
  }
}

/** Whom `askAll` asks, and how long it waits. */
export interface Audience<Answer> {
  /** The nodes whose answers are needed. Those that are not members count as unreachable. */
  readonly nodes: readonly string[];
  /** After `ms`, it stops waiting if the answers so far suffice. */
  readonly patience?:
    | { readonly clock: Clock; readonly ms: number; suffice(answers: readonly Answer[]): boolean }
    | undefined;
}

export interface Answers<Answer> {
  /** By node, in the order of the members. A node without an optional service has none. */
  readonly answers: ReadonlyMap<string, Answer>;
  /** The number of nodes that have failed, or have not answered in time. */
  readonly unreachable: number;
}

type Given<Calls extends Call, Request> = Exclude<AnswerTo<Calls, Request>, undefined>;

export class NodeService<Calls extends Call> extends Service<Calls> {
  readonly #declaration: NodeDeclaration<Calls>;

  constructor(declaration: NodeDeclaration<Calls>) {
    super(declaration);
    this.#declaration = declaration;
  }

  /** Answers the other nodes, whose id the handler gets. Returns the function that stops serving. */
  serve(bus: NodeBus, handler: Handler<Calls, string>): () => void {
    return bus.serve(this, (body, from) => this.answerBytes(handler, body, from));
  }

  /** Asks one node, and rejects with its error. */
  async ask<const Request extends Calls['request']>(
    bus: NodeBus,
    node: string,
    request: Request,
  ): Promise<AnswerTo<Calls, Request>> {
    const body = this.#declaration.request.encode(request);
    const answer = await this.#send(bus, node, body, this.#declaration.timeoutMs(request, 'one'));
    return answer as AnswerTo<Calls, Request>;
  }

  /** Asks the other nodes, by default all members. A node's failure does not make it reject. */
  async askAll<const Request extends Calls['request']>(
    bus: NodeBus,
    request: Request,
    { nodes, patience }: Audience<NoInfer<Given<Calls, Request>>> = { nodes: bus.members() },
  ): Promise<Answers<Given<Calls, Request>>> {
    const body = this.#declaration.request.encode(request);
    const timeoutMs = this.#declaration.timeoutMs(request, 'all');
    const others = nodes.filter((node) => node !== bus.self);
    const asked = bus.members().filter((node) => others.includes(node));
    const answered = new Map<string, unknown>();
    const soFar = (): Map<string, Given<Calls, Request>> =>
      new Map(
        asked
          .filter((node) => answered.get(node) !== undefined)
          .map((node) => [node, answered.get(node) as Given<Calls, Request>]),
      );
    const ended = Promise.allSettled(
      asked.map(async (node) => {
        answered.set(node, await whileMember(bus, node, this.#send(bus, node, body, timeoutMs)));
      }),
    );
    if (patience !== undefined) await within(patience.clock, patience.ms, ended);
    if (patience?.suffice([...soFar().values()]) !== true) await ended;
    return { answers: soFar(), unreachable: others.length - answered.size };
  }

  async #send(bus: NodeBus, node: string, body: Uint8Array, timeoutMs: number): Promise<unknown> {
    const { answer, isOptional } = this.#declaration;
    try {
      return answer.decode(await bus.request(node, this, body, timeoutMs));
    } catch (caught) {
      if (isOptional === true && BrokerError.from(caught).errorCode === 'missing-service') return undefined;
      throw caught;
    }
  }
}

/** Rejects when the node leaves the cluster. A frozen node loses its membership long before a slow call to it times out. */
function whileMember<T>(bus: NodeBus, node: string, answer: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const unwatch = bus.watchMembers(() => {
      if (!bus.members().includes(node))
        reject(new BrokerError('unavailable', `Node ${node} has left the cluster`));
    });
    answer.finally(unwatch).then(resolve, reject);
  });
}

/** A leader's service on one node. The node that asks also serves, because it may lead the target itself. */
export interface Served<Calls extends Call> {
  /** Rejects like `Placement.call`. */
  ask<const Request extends Calls['request']>(
    target: RoutingTarget,
    request: Request,
    signal?: AbortSignal,
  ): Promise<AnswerTo<Calls, Request>>;
  /** Stops serving other nodes. */
  readonly stop: () => void;
}

/** The type of what a leader's service returns from `serve`. */
export type ServedBy<S> = S extends LeaderService<infer Calls> ? Served<Calls> : never;

export class LeaderService<Calls extends Call> extends Service<Calls> {
  readonly #declaration: LeaderDeclaration<Calls>;

  constructor(declaration: LeaderDeclaration<Calls>) {
    super(declaration);
    this.#declaration = declaration;
  }

  /** The handler's signal fires when the caller no longer waits. A call that stays on its node is not encoded. */
  serve(
    placement: Pick<Placement, 'serve' | 'call' | 'isHere'>,
    handler: Handler<Calls, AbortSignal | undefined>,
  ): Served<Calls> {
    const { request: requests, answer: answers } = this.#declaration;
    const ask = async (
      target: RoutingTarget,
      request: Calls['request'],
      signal?: AbortSignal,
    ): Promise<Calls['answer']> => {
      // For the controller, `call` first waits until the other nodes have confirmed the catalog.
      if (target !== ON_CONTROLLER && placement.isHere(target)) return handler(request, signal);
      const bytes = await placement.call(this.name, target, () => requests.encode(request), signal);
      return bytes === 'here' ? handler(request, signal) : answers.decode(bytes);
    };
    return {
      ask: ask as Served<Calls>['ask'],
      stop: placement.serve(this.name, { call: (body, signal) => this.answerBytes(handler, body, signal) }),
    };
  }
}
