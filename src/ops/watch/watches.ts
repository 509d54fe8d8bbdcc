import { BrokerError } from '../../core/errors.ts';
import type { NodeBus } from '../../core/ports/node-bus.ts';
import type { NodeWatch } from './node-watch.ts';
import { WATCH_LIMITS, type WatchAnswer, type WatchParts, type WatchQuestion } from './types.ts';
import { WATCH } from '../services.ts';

const NOTHING: WatchAnswer = { isNew: false, messages: [], next: 0, warnings: [] };

/** This node's part of all live watches, and the way to the other nodes' parts. Their code loads with the first watch. */
export class Watches {
  readonly parts: WatchParts;
  readonly self: string;
  readonly #bus: NodeBus;
  readonly #open = new Map<string, NodeWatch>();
  #isStopped = false;

  constructor(parts: WatchParts, bus: NodeBus) {
    this.parts = parts;
    this.self = bus.self;
    this.#bus = bus;
    WATCH.serve(bus, (question) => this.#answer(question));
  }

  nodes(): readonly string[] {
    return this.#bus.members();
  }

  async ask(node: string, question: WatchQuestion): Promise<WatchAnswer> {
    if (node === this.self) return this.#answer(question);
    return WATCH.ask(this.#bus, node, question);
  }

  stop(): void {
    this.#isStopped = true;
    for (const watch of this.#open.values()) watch.end();
  }

  async #answer(question: WatchQuestion): Promise<WatchAnswer> {
    const watch = this.#open.get(question.id);
    if (question.do === 'end') {
      watch?.end();
      return NOTHING;
    }
    if (watch === undefined) {
      await this.#start(question);
      return { ...NOTHING, isNew: true };
    }
    watch.keep();
    return question.do === 'read' ? watch.read() : NOTHING;
  }

  async #start(question: WatchQuestion): Promise<void> {
    const { id } = question;
    const [{ NodeWatch }, manager] = await Promise.all([import('./node-watch.ts'), this.parts.open()]);
    if (this.#isStopped) throw new BrokerError('draining', 'The broker is shutting down.');
    if (this.#open.has(id)) return;
    if (this.#open.size >= WATCH_LIMITS.watches)
      throw new BrokerError(
        'unavailable',
        `The limit of ${WATCH_LIMITS.watches} live watches is reached. Close one and try again.`,
      );
    this.#open.set(id, new NodeWatch(this.parts, manager, question, () => this.#open.delete(id)));
  }
}
