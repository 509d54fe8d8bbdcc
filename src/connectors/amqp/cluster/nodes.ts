import { setMaxListeners } from 'node:events';
import { SystemClock } from '../../../base/clock.js';
import { within } from '../../../base/within.js';
import { BrokerError } from '../../../core/errors.js';
import type { ConnectorPeers } from '../../kit/cluster-nodes.js';
import { ON_CONTROLLER, type Placement } from '../../../core/ports/placement.js';
import { pause } from '../../kit/delivery/pause.js';
import { isTransient, replyErrorOf } from '../errors.js';
import { CLUSTER_LIMITS } from './limits.js';
import type { AdminContext } from '../shovels/running.js';
import { MEMBERSHIP } from '../topology/sharing.js';

const SERVICE = 'amqp.nodes';

export interface NodesParts {
  readonly context: AdminContext;
  readonly placement: Placement;
  readonly peers: ConnectorPeers;
}

/** A call between the AMQP connectors of two nodes. Questions and answers travel as JSON. */
export interface Call<Question, Answer> {
  /** Resolves with undefined if that node does not run the connector, and so has no clients. */
  one(node: string, question: Question): Promise<Answer | undefined>;
  /** Asks the other nodes that are listed. Never rejects. It stops waiting after `optionalAnswerMs` if the answers so far `suffice`. */
  all(
    question: Question,
    suffice?: (answers: readonly Answer[]) => boolean,
  ): Promise<{ readonly answers: ReadonlyMap<string, Answer>; readonly isComplete: boolean }>;
  controller(question: Question): Promise<void>;
}

export const encodeJson = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value ?? null));
export const decodeJson = (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).toString());

/** Whether the same request may succeed once a partition has a leader again. */
export function isFailover(caught: unknown): boolean {
  if (!(caught instanceof BrokerError)) return false;
  return (
    caught.errorCode === 'version-conflict' ||
    (caught.kind === 'unavailable' && caught.errorCode === undefined)
  );
}

/** The other nodes that serve AMQP, and the calls to them. */
export class Nodes {
  readonly context: AdminContext;
  readonly placement: Placement;
  readonly peers: ConnectorPeers;
  readonly self: string;
  /** The nodes that may serve clients. Undefined until the topology is shared. */
  listed: readonly string[] | undefined;
  readonly #handlers = new Map<string, (question: never, from: string) => unknown>();
  readonly #stopping = new AbortController();
  readonly #clock = new SystemClock();

  constructor({ context, placement, peers }: NodesParts) {
    this.context = context;
    this.placement = placement;
    this.peers = peers;
    this.self = peers.self;
    setMaxListeners(0, this.#stopping.signal);
    const { registry } = context.broker;
    const read = (): void => {
      this.listed = registry.get<string[]>(MEMBERSHIP.kind, MEMBERSHIP.key)?.value;
    };
    read();
    this.onStop(
      registry.watch(MEMBERSHIP.kind, read),
      peers.serve(SERVICE, (body, from) => this.#answer(body, from)),
      placement.serve(SERVICE, { call: (body) => this.#answer(body, '') }),
    );
  }

  get isShared(): boolean {
    return this.listed !== undefined;
  }

  get isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  onStop(...steps: readonly (() => void)[]): void {
    for (const step of steps) this.#stopping.signal.addEventListener('abort', step);
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Waits for real time, as the rest of the cluster does, or until this node stops. */
  pause(ms: number): Promise<void> {
    return pause(this.#clock, ms, this.#stopping.signal);
  }

  /** Repeats `attempt` while it fails because of a failover. */
  async retryOnFailover<T>(attempt: () => Promise<T>, forMs: number = CLUSTER_LIMITS.failoverMs): Promise<T> {
    const until = performance.now() + forMs;
    for (;;) {
      try {
        return await attempt();
      } catch (caught) {
        if (!isFailover(caught) || this.isStopped || performance.now() >= until) throw caught;
      }
      await this.pause(CLUSTER_LIMITS.retryMs);
    }
  }

  /** Repeats work that no client waits for until it succeeds or this node stops. */
  inBackground(work: () => Promise<unknown>): void {
    const run = async (): Promise<void> => {
      while (!this.isStopped) {
        try {
          await work();
          return;
        } catch (caught) {
          if (!isTransient(replyErrorOf(caught))) throw caught;
        }
        await this.pause(CLUSTER_LIMITS.tickMs);
      }
    };
    // A stopping node does not wait for it, because the controller's leader cleans up after that node.
    run().catch((error: unknown) =>
      this.context.log.warn("Failed to update the cluster's AMQP definitions", { error }),
    );
  }

  /** Serves a call on this node, and returns the way to make it on others. Never change a name, or the meaning of a field. */
  define<Question, Answer>(
    name: string,
    answer: (question: Question, from: string) => Answer | Promise<Answer>,
    timeoutMs: number = CLUSTER_LIMITS.answerMs,
  ): Call<Question, Answer> {
    this.#handlers.set(name, answer);
    const one = (node: string, question: Question): Promise<Answer | undefined> =>
      this.#ask(node, encodeJson([name, question]), timeoutMs) as Promise<Answer | undefined>;
    return {
      one,
      all: async (question, suffice) => {
        const others = this.listed?.filter((node) => node !== this.self) ?? [];
        const members = new Set(this.peers.members());
        const answers = new Map<string, Answer>();
        let answered = 0;
        const ended = Promise.allSettled(
          others
            .filter((node) => members.has(node))
            .map(async (node) => {
              const given = await this.#whileMember(node, one(node, question));
              if (given !== undefined) answers.set(node, given);
              answered++;
            }),
        );
        if (suffice !== undefined) await within(this.#clock, CLUSTER_LIMITS.optionalAnswerMs, ended);
        if (suffice?.([...answers.values()]) !== true) await ended;
        return { answers, isComplete: answered === others.length };
      },
      controller: async (question) => {
        if (!this.placement.owns(ON_CONTROLLER))
          await this.placement.call(SERVICE, ON_CONTROLLER, encodeJson([name, question]));
      },
    };
  }

  /** A frozen node loses its membership long before a slow call to it times out. */
  #whileMember<T>(node: string, answer: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const unwatch = this.peers.watchMembers(() => {
        if (!this.peers.members().includes(node))
          reject(new BrokerError('unavailable', `Node ${node} has left the cluster`));
      });
      answer.finally(unwatch).then(resolve, reject);
    });
  }

  async #ask(node: string, body: Uint8Array, timeoutMs: number): Promise<unknown> {
    try {
      return decodeJson(await this.peers.ask(node, SERVICE, body, timeoutMs));
    } catch (caught) {
      if (BrokerError.from(caught).errorCode === 'missing-service') return undefined;
      throw caught;
    }
  }

  async #answer(body: Uint8Array, from: string): Promise<Uint8Array> {
    const [name, question] = decodeJson(body) as [string, never];
    const handler = this.#handlers.get(name);
    if (handler === undefined)
      throw new BrokerError(
        'precondition',
        `Node ${this.self} does not know the call '${name}'. Upgrade that node`,
      );
    return encodeJson(await handler(question, from));
  }
}
