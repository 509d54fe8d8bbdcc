import { isAdministrator } from '../../connectors/kit/access/administrator.ts';
import type { Gatekeeper } from '../../core/access/gatekeeper.ts';
import type { NodeBus } from '../../core/ports/node-bus.ts';
import type { Json } from '../api/responses/json.ts';
import type { History } from './history.ts';
import { addPoints, NO_RATES, roundRate, type Rates } from './series.ts';
import { UNKNOWN_HOST } from '../../core/access/resource.ts';
import type { AnswerTo } from '../../core/ports/services.ts';
import { HISTORY, type HistoryCall } from '../services.ts';

/** Most resources whose rates a node tells another. */
const RATES_PER_ANSWER_MAX = 10_000;

type Question = HistoryCall['request'];

/** Adds up the histories of all nodes, each of which samples its own partitions. Nodes that do not answer are left out. */
export class ClusterHistory {
  readonly #history: History;
  readonly #gate: Gatekeeper;
  readonly #bus: NodeBus;

  constructor(history: History, gate: Gatekeeper, bus: NodeBus) {
    this.#history = history;
    this.#gate = gate;
    this.#bus = bus;
    HISTORY.serve(bus, (question) => this.#answer(question));
  }

  pointsOf(key: string): Promise<Json<'History'>> {
    return this.#points({ ask: 'points', key });
  }

  /** The sums over the channels that the client may see. */
  totalPoints(clientId: string): Promise<Json<'History'>> {
    return this.#points({ ask: 'total', clientId });
  }

  /** See `History.rates`. */
  async rates(): Promise<(key: string) => Rates> {
    const { answers } = await HISTORY.askAll(this.#bus, { ask: 'rates' });
    const byNode = [this.#history.rates, ...Array.from(answers.values(), (entries) => new Map(entries))];
    return (key) => byNode.reduce((sum: Rates, rates) => addRates(sum, rates.get(key)), NO_RATES);
  }

  /** See `History.depthBefore`. */
  async depthsBefore(keys: readonly string[], ms: number): Promise<readonly number[]> {
    const byNode = await this.#askAll({ ask: 'depths', keys, ms });
    return keys.map((_, i) => byNode.reduce((sum, depths) => sum + (depths[i] ?? 0), 0));
  }

  async #points(question: Extract<Question, { ask: 'points' | 'total' }>): Promise<Json<'History'>> {
    return {
      intervalMs: this.#history.intervalMs,
      points: addPoints(await this.#askAll(question)),
    };
  }

  async #askAll<Q extends Question>(question: Q): Promise<readonly AnswerTo<HistoryCall, Q>[]> {
    const [own, others] = await Promise.all([this.#answer(question), HISTORY.askAll(this.#bus, question)]);
    return [own as AnswerTo<HistoryCall, Q>, ...others.answers.values()];
  }

  async #answer(question: Question): Promise<HistoryCall['answer']> {
    const history = this.#history;
    switch (question.ask) {
      case 'points':
        return history.pointsOf(question.key);
      case 'total': {
        const client = this.#gate.clientOf(question.clientId, UNKNOWN_HOST);
        const seesAll = !this.#gate.enabled || isAdministrator(client);
        return history.totalPoints(seesAll ? undefined : (kind, channel) => client.sees(kind, channel));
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
