/* Requests of JetStream's API that its client library lacks. */
import { createInbox, type NatsConnection } from '@nats-io/transport-node';
import type { NatsDeployment } from './nats-deployment.ts';

const ANSWER_MS = 30_000;
const CONNECT_MS = 5_000;

interface Answer {
  readonly error?: { readonly description: string };
  readonly config?: object;
  readonly state?: object;
  readonly deliver_subject?: string;
}

async function ask(nats: NatsConnection, subject: string, body?: object): Promise<Answer> {
  const reply = await nats.request(subject, body && JSON.stringify(body), { timeout: ANSWER_MS });
  const answer = reply.json<Answer>();
  if (answer.error !== undefined) throw new Error(`${subject} failed: ${answer.error.description}`);
  return answer;
}

async function withNats<T>(cluster: NatsDeployment, work: (nats: NatsConnection) => Promise<T>): Promise<T> {
  // A server ends a TLS handshake after two seconds, which a busy test process can miss.
  const nats = await cluster.until('a connection to NATS', () =>
    cluster.connectToNats(CONNECT_MS).catch(() => undefined),
  );
  return work(nats).finally(() => nats.close());
}

/** Asks a stream's leader to hand over to this server. NATS may elect another one. */
export async function preferLeader(
  cluster: NatsDeployment,
  stream: string,
  preferred: string,
): Promise<void> {
  await withNats(cluster, (nats) =>
    ask(nats, `$JS.API.STREAM.LEADER.STEPDOWN.${stream}`, { placement: { preferred } }),
  );
}

/** Backs a stream up and deletes it. Returns the function that restores it, as `nats stream restore` does. */
export async function takeStreamAway(cluster: NatsDeployment, stream: string): Promise<() => Promise<void>> {
  const chunks: Uint8Array[] = [];
  const { config, state } = await withNats(cluster, async (nats) => {
    const inbox = nats.subscribe(createInbox(), { timeout: ANSWER_MS });
    const answer = await ask(nats, `$JS.API.STREAM.SNAPSHOT.${stream}`, {
      deliver_subject: inbox.getSubject(),
    });
    for await (const chunk of inbox) {
      if (chunk.data.length === 0) break;
      chunks.push(chunk.data);
      chunk.respond();
    }
    await ask(nats, `$JS.API.STREAM.DELETE.${stream}`);
    return answer;
  });
  return () =>
    withNats(cluster, async (nats) => {
      const begin = (): Promise<Answer> => ask(nats, `$JS.API.STREAM.RESTORE.${stream}`, { config, state });
      // NATS answers only if the server that it chose for the restore wins the new stream's first election.
      const { deliver_subject: subject = '' } = await begin().catch(async (error: unknown) => {
        console.log(`NATS did not begin to restore ${stream}, so it is asked again: ${String(error)}`);
        await nats.request(`$JS.API.STREAM.DELETE.${stream}`, undefined, { timeout: ANSWER_MS });
        return begin();
      });
      for (const chunk of chunks) await nats.request(subject, chunk, { timeout: ANSWER_MS });
      await ask(nats, subject);
    });
}
