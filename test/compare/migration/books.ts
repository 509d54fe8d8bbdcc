import type { Definitions } from '../amqp/books/definitions.ts';
import type { Table } from '../amqp/steps.ts';
import type { Step } from './steps.ts';

/** Tells the books of the AMQP script about an estate's policies and shovel, and records the messages of its other queues. */
export class EstateBooks {
  /** The bodies of `@k`. */
  filled: readonly string[] = [];
  /** The bodies of `@log`, if there is that stream. */
  streamed: string[] | undefined;
  readonly #definitions: Definitions;
  readonly #prefix: string;

  constructor(definitions: Definitions, prefix: string) {
    this.#definitions = definitions;
    this.#prefix = prefix;
  }

  performed(step: Step): void {
    if (step.do === 'fill') this.filled = Array.from({ length: step.count }, (_, at) => `k${at}`);
    else if (step.do === 'bind' && step.to === '@log') this.streamed = [];
    else if (step.do === 'publish' && step.exchange === '@xs')
      this.streamed?.push(...step.messages.map(({ body }) => body));
    else if (step.do === 'own policy') this.#limit(step);
    else if (step.do === 'put' && step.path.includes('policies/')) this.#limit(step.body);
    else if (step.do === 'shovels') {
      // With either kind of source, the shovel gives `@out` the messages of `@xs`.
      this.#definitions.delete(`${this.#prefix}in`);
      this.#definitions.bind({ from: `${this.#prefix}xs`, to: `${this.#prefix}out`, key: '' });
    }
  }

  /** The books allow for the lowest limit of a queue's policies. The comparison checks which one applies. */
  #limit({ pattern = '', definition = {} }: { pattern?: string; definition?: Table }): void {
    const limit = definition['max-length'];
    for (const [name, queue] of this.#definitions.queues) {
      if (limit === undefined || !new RegExp(pattern).test(name)) continue;
      const lowest = Math.min(...[limit, ...queue.values('max-length')].map(Number));
      this.#definitions.setPolicy({ do: 'policy', name, definition: { 'max-length': lowest } });
    }
  }
}
