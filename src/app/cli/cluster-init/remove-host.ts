import { createHash } from 'node:crypto';
import { join } from 'node:path';
import type { NatsConnection } from '@nats-io/transport-node';
import * as v from 'valibot';
import { tryParseJson } from '../../../base/json.ts';
import { silentLog } from '../../../base/log.ts';
import { connectNats } from '../../../cluster/nats/connection.ts';
import { readCredentialFile, readPemFile } from '../../../input/files/read-file.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { REPLICAS } from './hosts.ts';
import { hostsIn } from './init.ts';
import { natsUrlOf } from './nats-config.ts';

const PING_MS = 2_000;
const ANSWER_MS = 3_000;
/** The stopped server may have been JetStream's leader, whose successor can take ten seconds. */
const ATTEMPTS_MAX = 10;
const NOT_A_MEMBER = 10_044;
const BASE_62 = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

const pingShape = v.object({ server: v.object({ name: v.string(), jetstream: v.literal(true) }) });
const removalShape = v.object({
  error: v.optional(v.object({ err_code: v.number(), description: v.string() })),
});

/** Takes a host's server out of JetStream. It must have stopped, so that no mistake can cost a stream one of its live replicas. */
export async function removeHost(folder: string, host: string, terminal: Terminal): Promise<void> {
  const nc = await connectAsSystem(folder);
  try {
    const running = await runningServers(nc);
    const others = running.filter((name) => name !== host).length;
    if (others < REPLICAS)
      throw notRemoved(
        `only ${others} other NATS servers answer, and ${REPLICAS} must remain. Add a host first, or start the missing ones`,
      );
    if (running.includes(host))
      throw notRemoved(`the NATS server on ${host} is still running. Stop it first`);
    const { error } = await requestRemoval(nc, host);
    if (error?.err_code === NOT_A_MEMBER)
      throw notRemoved(`NATS has no server named ${host}. It is misspelt, or was removed before`);
    if (error !== undefined) throw notRemoved(`NATS refused it: ${error.description}`);
  } finally {
    await nc.close();
  }
  terminal.out(`${host} is removed, and NATS is copying its replicas to the other hosts.
When \`polymq cluster status --check\` succeeds, delete ${join(folder, host)} and the files on that host.
`);
}

async function connectAsSystem(folder: string): Promise<NatsConnection> {
  const hosts = await hostsIn(folder);
  if (hosts.length === 0)
    throw notRemoved(`${folder} has no host's folder. Give the folder in which the cluster was set up`);
  return connectNats({
    servers: hosts.map(natsUrlOf),
    name: 'polymq cluster remove-host',
    nkeySeed: () => readCredentialFile('the system account', join(folder, 'nats-system.nk')),
    tls: { ca: () => readPemFile('the authority', join(folder, 'ca.pem')), pair: undefined },
    log: silentLog,
  }).catch((error: unknown) => {
    throw notRemoved(error instanceof Error ? error.message : String(error));
  });
}

async function runningServers(nc: NatsConnection): Promise<readonly string[]> {
  const names: string[] = [];
  const options = { strategy: 'timer', maxWait: PING_MS } as const;
  for await (const message of await nc.requestMany('$SYS.REQ.SERVER.PING', '', options)) {
    const answer = v.safeParse(pingShape, tryParseJson(message.string()));
    if (answer.success) names.push(answer.output.server.name);
  }
  return names;
}

async function requestRemoval(nc: NatsConnection, host: string): Promise<v.InferOutput<typeof removalShape>> {
  const request = JSON.stringify({ peer_id: peerIdOf(host) });
  for (let attempt = 1; ; attempt++) {
    try {
      const answer = await nc.request('$JS.API.SERVER.REMOVE', request, { timeout: ANSWER_MS });
      return v.parse(removalShape, tryParseJson(answer.string()));
    } catch (error) {
      if (attempt === ATTEMPTS_MAX)
        throw new CommandFailure(EXIT.failed, [
          `JetStream did not answer (${String(error)}), so ${host} may or may not be removed. Run this command again.`,
        ]);
    }
  }
}

/** The id that NATS derives from a server's name. A leader that has started after that server stopped knows only this id. */
function peerIdOf(name: string): string {
  const digest = createHash('sha256').update(name).digest().subarray(0, 8);
  return Array.from(digest, (byte) => BASE_62.charAt(byte % BASE_62.length)).join('');
}

function notRemoved(reason: string): CommandFailure {
  return new CommandFailure(EXIT.failed, [`Nothing was removed: ${reason}.`]);
}
