// The process of the clients. Each line of its input is a step of a turn, which it answers with a line of JSON.
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { createSecureContext } from 'node:tls';
import type { LedgerCounts } from '../client/ledger.ts';
import { END_OF_ANSWER } from '../harness/client-process.ts';
import { cpuByThread } from '../harness/cpu.ts';
import { phase, type Phase } from '../load/job.ts';
import { Fleet, NAMES } from './fleet.ts';
import { amqp } from './protocols/amqp.ts';
import { kafka } from './protocols/kafka.ts';
import { mqtt } from './protocols/mqtt.ts';
import { pubsub } from './protocols/pubsub.ts';
import { sqs } from './protocols/sqs.ts';
import { CLIENTS, type Endpoint } from './shape.ts';

const DRAIN_SECONDS_MAX = 30;
const PROTOCOLS = { amqp, kafka, mqtt, pubsub, sqs };

export type ProtocolName = keyof typeof PROTOCOLS;

/** What each step answers. */
export interface Answers {
  readonly create: object;
  readonly connect: Phase;
  readonly fullRate: Phase;
  readonly fixedRate: Phase;
  readonly endTurn: LedgerCounts;
  readonly close: object;
}

export interface Step {
  readonly name: keyof Answers;
  readonly protocol: ProtocolName;
  readonly port: number;
  readonly authorityFile: string;
  readonly serverPid: number;
  readonly seconds: number;
}

/** By the server's port. */
const fleets = new Map<number, Fleet>();

function endpointOf({ port, authorityFile }: Step): Endpoint {
  return { port, tls: createSecureContext({ ca: readFileSync(authorityFile) }) };
}

function timed(name: string, { serverPid }: Step, work: () => Promise<number>): Promise<Phase> {
  return phase(name, { serverPids: [serverPid] }, work);
}

const STEPS: { readonly [Name in keyof Answers]: (step: Step, fleet: Fleet) => Promise<Answers[Name]> } = {
  create: (step) => PROTOCOLS[step.protocol].create(endpointOf(step), NAMES).then(() => ({})),
  connect: (step, fleet) => {
    const endpoint = endpointOf(step);
    return timed('logins', step, () => fleet.connect(PROTOCOLS[step.protocol], endpoint).then(() => CLIENTS));
  },
  fullRate: async (step, fleet) => {
    const before = cpuByThread(step.serverPid);
    const whole = await timed('full rate', step, () => fleet.sendAtFullRate(step.seconds));
    const cores = new Map(
      [...cpuByThread(step.serverPid)].map(([id, seconds]) => [
        id,
        (seconds - (before.get(id) ?? 0)) / whole.seconds,
      ]),
    );
    const main = cores.get(step.serverPid) ?? Number.NaN;
    cores.delete(step.serverPid);
    return { ...whole, threadCores: { main, others: [...cores.values()].sort((a, b) => b - a) } };
  },
  fixedRate: async (step, fleet) => {
    let latencyMs = { p50: Number.NaN, p99: Number.NaN };
    const whole = await timed('fixed rate', step, async () => {
      const { messages, ...percentiles } = await fleet.sendAtFixedRate(step.seconds);
      latencyMs = percentiles;
      return messages;
    });
    return { ...whole, latencyMs };
  },
  endTurn: (_step, fleet) => Promise.resolve().then(() => fleet.endTurn()),
  close: (_step, fleet) => fleet.close().then(() => ({})),
};

for await (const line of createInterface(process.stdin)) {
  const step = JSON.parse(line) as Step;
  const fleet = fleets.getOrInsertComputed(step.port, () => new Fleet(DRAIN_SECONDS_MAX));
  const answer = await STEPS[step.name](step, fleet).catch((error: unknown) => {
    fleet.abandon();
    return { failure: error instanceof Error ? error.message : String(error) };
  });
  console.log(`${JSON.stringify(answer)}\n${END_OF_ANSWER}`);
}
process.exit(0);
