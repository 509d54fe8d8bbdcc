import type { Gatekeeper } from '../../core/access/gatekeeper.js';
import type { Peers } from '../peers.js';
import type { Json } from '../api/responses/json.js';
import type { History } from './history.js';
import { addPoints, NO_RATES, roundRate, type Point, type Rates } from './series.js';
import { UNKNOWN_HOST } from '../../core/access/resource.js';

const SERVICE = 'history';
/** Most resources whose rates a node tells another. */
const RATES_PER_ANSWER_MAX = 10_000;

type Question =
  | { readonly ask: 'points'; readonly key: string }
  | { readonly ask: 'total'; readonly clientId: string }
  | { readonly ask: 'rates' }
  | { readonly ask: 'depths'; readonly keys: readonly string[]; readonly ms: number };

/** Adds up the histories of all nodes, each of which samples its own partitions. Nodes that do not answer are left out. */
export class ClusterHistory {
  readonly #history: History;
  readonly #gate: Gatekeeper;
  readonly #peers: Peers;

  constructor(history: History, gate: Gatekeeper, peers: Peers) {
    this.#history = history;
    this.#gate = gate;
    this.#peers = peers;
    peers.serve(SERVICE, (question) => this.#answer(question as Question));
  }

  pointsOf(key: string): Promise<Json<'History'>> {
    return this.#points({ ask: 'points', key });
  }

  /** The sums over the queues that the client may see. */
  totalPoints(clientId: string): Promise<Json<'History'>> {
    return this.#points({ ask: 'total', clientId });
  }

  /** See `History.rates`. */
  async rates(): Promise<(key: string) => Rates> {
    const answers = (await this.#peers.askAll(SERVICE, { ask: 'rates' })).answers as [string, Rates][][];
    const byNode = [this.#history.rates, ...answers.map((entries) => new Map(entries))];
    return (key) => byNode.reduce((sum: Rates, rates) => addRates(sum, rates.get(key)), NO_RATES);
  }

  /** See `History.depthBefore`. */
  async depthsBefore(keys: readonly string[], ms: number): Promise<readonly number[]> {
    const byNode = await this.#askAll<readonly number[]>({ ask: 'depths', keys, ms });
    return keys.map((_, i) => byNode.reduce((sum, depths) => sum + (depths[i] ?? 0), 0));
  }

  async #points(question: Question): Promise<Json<'History'>> {
    return {
      intervalMs: this.#history.intervalMs,
      points: addPoints(await this.#askAll<readonly Point[]>(question)),
    };
  }

  async #askAll<T>(question: Question): Promise<readonly T[]> {
    const [own, others] = await Promise.all([this.#answer(question), this.#peers.askAll(SERVICE, question)]);
    return [own, ...others.answers] as T[];
  }

  async #answer(question: Question): Promise<unknown> {
    const history = this.#history;
    switch (question.ask) {
      case 'points':
        return history.pointsOf(question.key);
      case 'total': {
        const client = this.#gate.clientOf(question.clientId, UNKNOWN_HOST);
        return history.totalPoints(this.#gate.enabled ? (queue) => client.sees('queue', queue) : undefined);
      }
      case 'rates':
        return [...history.rates].slice(0, RATES_PER_ANSWER_MAX);
      case 'depths':
        return question.keys.map((key) => history.depthBefore(key, question.ms));
    }
  }
}

function addRates(a: Rates, b: Rates | undefined): Rates {
  if (b === undefined) return a;
  return {
    inRate: roundRate(a.inRate + b.inRate),
    outRate: roundRate(a.outRate + b.outRate),
    deadLetterRate: roundRate(a.deadLetterRate + b.deadLetterRate),
  };
}
