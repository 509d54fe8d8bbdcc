import { BrokerError } from '../../../src/core/errors.ts';
import type { NodeBus } from '../../../src/core/ports/node-bus.ts';

/** Nodes in one process whose services reach each other. */
export class MemoryNodes {
  /** Runs before each request, and may delay or fail it. */
  beforeRequest: (node: string, service: string, body: string) => unknown = () => undefined;
  readonly #members: string[] = [];
  readonly #services = new Map<string, Parameters<NodeBus['serve']>[1]>();

  /** Adds a member. It is unreachable until it serves. */
  join(self = `node-${this.#members.length}`): NodeBus {
    this.#members.push(self);
    return {
      self,
      label: self,
      members: () => [...this.#members],
      watchMembers: () => () => undefined,
      request: async (node, { name }, body) => {
        await this.beforeRequest(node, name, Buffer.from(body).toString());
        const answer = this.#services.get(`${node} ${name}`);
        if (answer === undefined) throw new BrokerError('unavailable', `Node ${node} does not answer`);
        return answer(body, self);
      },
      serve: ({ name }, answer) => {
        this.#services.set(`${self} ${name}`, answer);
        return () => void this.#services.delete(`${self} ${name}`);
      },
    };
  }
}
