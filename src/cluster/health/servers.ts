// Reads what an ordinary NATS account cannot ask for: each server's storage and `sync_interval`. See docs/adr/0073.
import { get as httpGet, type IncomingMessage } from 'node:http';
import { get as httpsGet } from 'node:https';
import { text as readText } from 'node:stream/consumers';
import type { NatsConnection } from '@nats-io/transport-node';
import * as v from 'valibot';
import { describeError } from '../../core/errors.ts';
import { tryParseJson } from '../../base/json.ts';

const ANSWER_TIMEOUT_MS = 2_000;

/** The part of `/varz` that is used here. NATS leaves out fields that are false. */
const varzShape = v.object({
  server_name: v.string(),
  version: v.string(),
  tls_cert_not_after: v.optional(v.string()),
  cluster: v.optional(v.object({ tls_cert_not_after: v.optional(v.string()) })),
  jetstream: v.object({
    config: v.object({ max_storage: v.number(), sync_always: v.optional(v.boolean(), false) }),
    stats: v.object({ storage: v.number() }),
    meta: v.optional(
      v.object({
        cluster_size: v.number(),
        replicas: v.optional(v.array(v.object({ name: v.string(), offline: v.optional(v.boolean()) }))),
      }),
    ),
  }),
});
const serviceAnswerShape = v.object({ data: varzShape });

type Varz = v.InferOutput<typeof varzShape>;

interface ServerReport {
  readonly name: string;
  readonly syncsAlways: boolean;
  readonly usedBytes: number;
  readonly limitBytes: number;
}

export interface ServersReading {
  readonly reports: readonly ServerReport[];
  /** The version of each server in `reports`, by its name. */
  readonly versions?: ReadonlyMap<string, string>;
  /** The servers that JetStream's leader misses. They count for its majority even if they hold none of our streams. */
  readonly offline: readonly string[];
  /** Each monitoring URL that could not be read, with the reason. */
  readonly failures: readonly string[];
  /** When the first of their certificates for clients and routes expires, in Unix ms. Infinity if none reports one. */
  readonly certificateExpiry?: number;
}

interface ServerSources {
  readonly nc: NatsConnection;
  /** `NATS_NAME` */
  readonly name: string;
  readonly monitorUrls: readonly string[];
}

/** Asks the imported system service, or else the monitoring ports. Never rejects. */
export async function readServers(sources: ServerSources): Promise<ServersReading> {
  const imported = await askService(sources);
  const answers = imported.length > 0 ? imported : await Promise.all(sources.monitorUrls.map(askPort));
  const all = answers.filter((answer) => typeof answer !== 'string');
  return {
    reports: all.map(({ server_name: name, jetstream: { config, stats } }) => ({
      name,
      syncsAlways: config.sync_always,
      usedBytes: stats.storage,
      limitBytes: config.max_storage,
    })),
    versions: new Map(all.map(({ server_name: name, version }) => [name, version])),
    offline: all
      .flatMap(({ jetstream }) => jetstream.meta?.replicas ?? [])
      .flatMap(({ name, offline }) => (offline === true ? [name] : [])),
    failures: answers.filter((answer) => typeof answer === 'string'),
    certificateExpiry: Math.min(
      ...all
        .flatMap((varz) => [varz, varz.cluster])
        .map((port) => Date.parse(port?.tls_cert_not_after ?? ''))
        .filter((time) => time > 0),
    ),
  };
}

async function askService({ nc, name }: ServerSources): Promise<readonly Varz[]> {
  const all: Varz[] = [];
  let offline = 0;
  try {
    const options = { strategy: 'timer', maxWait: ANSWER_TIMEOUT_MS } as const;
    for await (const message of await nc.requestMany(`${name}.bus.nats.varz`, '', options)) {
      const answer = v.safeParse(serviceAnswerShape, tryParseJson(message.string()));
      if (!answer.success) continue;
      const { meta } = answer.output.data.jetstream;
      all.push(answer.output.data);
      offline += meta?.replicas?.filter((one) => one.offline === true).length ?? 0;
      if (all.length + offline >= (meta?.cluster_size ?? 1)) break;
    }
  } catch {
    // The account does not import the service, or the connection is down.
  }
  return all;
}

/** Returns the reason if the port cannot be read. */
async function askPort(url: string): Promise<Varz | string> {
  try {
    const get = /^https:/i.test(url) ? httpsGet : httpGet;
    // NATS belongs to the cluster, so this request never goes through a proxy. `fetch` has no way to say that.
    const options = { agent: false, signal: AbortSignal.timeout(ANSWER_TIMEOUT_MS) };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(`${url.replace(/(\/varz)?\/?$/, '')}/varz`, options, resolve).on('error', reject);
    });
    const text = await readText(response);
    if (response.statusCode !== 200) throw new Error(`HTTP status ${response.statusCode ?? 0}`);
    const varz = v.safeParse(varzShape, tryParseJson(text));
    if (!varz.success) throw new Error('the answer is not from a NATS server with JetStream');
    return varz.output;
  } catch (error) {
    const reason = error instanceof Error && error.cause instanceof Error ? error.cause : error;
    return `${url}: ${describeError(reason)}`;
  }
}
