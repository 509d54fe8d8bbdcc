import { within } from '../../../base/within.js';
import { BrokerError } from '../../../core/errors.js';
import type { RegistryView } from '../../../core/registry/types.js';
import type { ConnectorPeers } from '../../kit/cluster-nodes.js';
import { MEMBERSHIP } from '../topology/sharing.js';
import { SERVICE, SLOW_CALLS, type Calls } from './calls.js';
import { CLUSTER_LIMITS } from './limits.js';

type Name = keyof Calls;
type Question<N extends Name> = Calls[N][0];
type Answer<N extends Name> = Calls[N][1];

export type Handlers = {
  readonly [N in Name]: (question: Question<N>, from: string) => Answer<N> | Promise<Answer<N>>;
};

export interface Answers<N extends Name> {
  readonly answers: ReadonlyMap<string, Answer<N>>;
  readonly isComplete: boolean;
}

export const encodeJson = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value ?? null));
export const decodeJson = (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).toString());

/** Carries `Calls` as JSON between the nodes that serve AMQP. */
export class Nodes {
  readonly peers: ConnectorPeers;
  readonly self: string;
  readonly #registry: RegistryView;

  constructor(peers: ConnectorPeers, registry: RegistryView) {
    this.peers = peers;
    this.self = peers.self;
    this.#registry = registry;
  }

  /** The nodes that may have clients. See `Membership`. */
  get listed(): readonly string[] {
    return this.#registry.get<string[]>(MEMBERSHIP.kind, MEMBERSHIP.key)?.value ?? [];
  }

  get isListed(): boolean {
    return this.listed.includes(this.self);
  }

  /** Returns the function that stops serving. */
  serve(handlers: Handlers): () => void {
    return this.peers.serve(SERVICE, async (body, from) => {
      const [name, question] = decodeJson(body) as [Name, never];
      if (Object.hasOwn(handlers, name)) return encodeJson(await handlers[name](question, from));
      throw new BrokerError(
        'precondition',
        `Node ${this.self} does not know the call '${name}'. Upgrade that node`,
      );
    });
  }

  /** Resolves with undefined if that node does not run the connector, and so has no clients. */
  async ask<N extends Name>(node: string, name: N, question: Question<N>): Promise<Answer<N> | undefined> {
    const timeoutMs = SLOW_CALLS.includes(name) ? CLUSTER_LIMITS.slowAnswerMs : CLUSTER_LIMITS.answerMs;
    try {
      return decodeJson(await this.peers.ask(node, SERVICE, encodeJson([name, question]), timeoutMs));
    } catch (caught) {
      if (BrokerError.from(caught).errorCode === 'missing-service') return undefined;
      throw caught;
    }
  }

  /** Asks the other nodes that are listed. Never rejects. It stops waiting after `optionalAnswerMs` if the answers so far `suffice`. */
  async askAll<N extends Name>(
    name: N,
    question: Question<N>,
    suffice?: (answers: readonly Answer<N>[]) => boolean,
  ): Promise<Answers<N>> {
    const others = this.listed.filter((node) => node !== this.self);
    const members = this.peers.members().filter((node) => others.includes(node));
    const answers = new Map<string, Answer<N>>();
    let answered = 0;
    const ended = Promise.allSettled(
      members.map(async (node) => {
        const given = await this.#whileMember(node, this.ask(node, name, question));
        if (given !== undefined) answers.set(node, given);
        answered++;
      }),
    );
    if (suffice !== undefined) await within(this.peers.clock, CLUSTER_LIMITS.optionalAnswerMs, ended);
    if (suffice?.([...answers.values()]) !== true) await ended;
    return { answers, isComplete: answered === others.length };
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
}
