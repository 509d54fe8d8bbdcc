import type { Log } from '../../base/log.js';
import type { Bus, Coordinator, Member } from '../../cluster/contract.js';
import { announces, upgradeAdvice } from '../../cluster/features.js';
import { BrokerError } from '../../core/errors.js';
import type { Peers } from '../../ops/peers.js';

/** How long a node may take to answer, if only it can. */
const SOLE_ANSWER_TIMEOUT_MS = 20_000;
/** How long it may take when all nodes are asked. */
const ANSWER_TIMEOUT_MS = 3_000;
/** Each warning about an older node is logged once, up to this many. */
const LOGGED_MAX = 100;

const encode = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));
const decode = (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).toString());

class OlderNode extends BrokerError {}

/** Carries the admin API's questions to the other nodes over the cluster bus. */
export function peersOn(bus: Bus, coordinator: Coordinator, log: Log): Peers {
  const logged = new Set<string>();
  async function ask(member: Member, service: string, body: Uint8Array, timeoutMs: number): Promise<unknown> {
    try {
      return decode(await bus.request(member, `ops.${service}`, body, timeoutMs));
    } catch (cause) {
      if (BrokerError.from(cause).errorCode !== 'missing-service') throw cause;
      const lack = `cannot answer ${service} requests`;
      throw member.about !== undefined && !announces(member, `ops.${service}`)
        ? new OlderNode('unavailable', `${upgradeAdvice(member)}: it ${lack}`, { cause })
        : new BrokerError('unavailable', `Node ${member.id} ${lack} yet. Try again`, { cause });
    }
  }
  return {
    self: coordinator.self.id,
    label: coordinator.self.id,
    nodes: () => [...new Set([coordinator.self, ...coordinator.members()].map(({ id }) => id))],
    ask(id, service, question) {
      const member = coordinator.members().find((one) => one.id === id) ?? { id };
      return ask(member, service, encode(question), SOLE_ANSWER_TIMEOUT_MS);
    },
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
      const warnings = results.flatMap((result) =>
        result.status === 'rejected' && result.reason instanceof OlderNode
          ? [`${result.reason.message}.`]
          : [],
      );
      // Not every answer has room for a warning: the history of rates just lacks that node's share.
      for (const warning of warnings) {
        if (logged.has(warning) || logged.size >= LOGGED_MAX) continue;
        logged.add(warning);
        log.warn(warning);
      }
      return { answers, unreachable: others.length - answers.length, warnings };
    },
  };
}
