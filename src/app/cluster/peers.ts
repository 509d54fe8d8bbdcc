import type { Bus, Coordinator, Member } from '../../cluster/contract.js';
import { BrokerError } from '../../core/errors.js';
import type { Peers } from '../../ops/peers.js';

/** How long a node may take to answer, if only it can. */
const SOLE_ANSWER_TIMEOUT_MS = 20_000;
/** How long it may take when all nodes are asked. */
const ANSWER_TIMEOUT_MS = 3_000;

const encode = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));
const decode = (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).toString());

/** Carries the admin API's questions to the other nodes over the cluster bus. */
export function peersOn(bus: Bus, coordinator: Coordinator): Peers {
  async function ask(member: Member, service: string, body: Uint8Array, timeoutMs: number): Promise<unknown> {
    try {
      return decode(await bus.request(member, `ops.${service}`, body, timeoutMs));
    } catch (cause) {
      if (BrokerError.from(cause).errorCode !== 'missing-service') throw cause;
      const why = `Node ${member.id} cannot answer ${service} requests yet. Try again`;
      throw new BrokerError('unavailable', why, { cause });
    }
  }
  return {
    self: coordinator.self.id,
    label: coordinator.self.id,
    nodes: () => [...new Set([coordinator.self, ...coordinator.members()].map(({ id }) => id))],
    ask: (id, service, question) => ask({ id }, service, encode(question), SOLE_ANSWER_TIMEOUT_MS),
    serve(service, answer) {
      bus.serve(`ops.${service}`, { request: async (_from, body) => encode(await answer(decode(body))) });
    },
    async askAll(service, question) {
      const body = encode(question);
      const others = coordinator.members().filter(({ id }) => id !== coordinator.self.id);
      const results = await Promise.allSettled(
        others.map((member) => ask(member, service, body, ANSWER_TIMEOUT_MS)),
      );
      const answers = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
      return { answers, unreachable: others.length - answers.length };
    },
  };
}
