/* What belongs to the owner or to everybody, as facts that can be compared. */
import type { OpenBroker } from '../../src/core/broker.ts';
import { api } from './http.ts';
import { format, type Step } from './sample.ts';
import { SCENE_NAME, type Scene } from './scene.ts';

/** Each fact begins with its type: `definition`, `data`, or `live` for what ends with a right or a connection. */
type State = readonly string[];

/** Registry kinds that the broker writes for itself, at times of its own choice. */
const BOOKKEEPING =
  /^(store-feature|polymq\.used-protocol|gcp\.(activity|id-block)|\w+\.signing-key|kafka\.(schema-counter|producer-ids?|cluster))$/;
/** Registry kinds that ordinary traffic changes, so without an audit entry. */
const TRAFFIC = /^(kafka\.(offsets|group|group-member|transaction)|mqtt\.queue|aws\.delivery-queue)$/;
/** Queues whose consumer is the broker, which starts it in the background. */
const DELIVERY_QUEUE = /^(eventbridge|scheduler|sns|polymq)\./;
const TEMPORARY = /amq\.gen-|stomp-subscription-/;
const MESSAGES_MAX = 20;

const entryFacts = new WeakMap<object, { readonly fact: string; readonly isGlobal: boolean }>();

const brokerOf = (scene: Scene): OpenBroker => scene.broker.running.broker as unknown as OpenBroker;

export function readRegistry(scene: Scene): State {
  const facts: string[] = [];
  for (const entry of brokerOf(scene).records()) {
    if (!entryFacts.has(entry)) {
      const fact = `${TRAFFIC.test(entry.kind) ? 'data' : 'definition'} ${format(entry)}`;
      entryFacts.set(entry, { fact, isGlobal: fact.search(SCENE_NAME) < 0 && !TEMPORARY.test(fact) });
    }
    const { fact, isGlobal } = entryFacts.get(entry)!;
    if ((isGlobal || scene.concernsOwner(fact)) && !BOOKKEEPING.test(entry.kind)) facts.push(fact);
  }
  const aliases = brokerOf(scene)
    .aliases()
    .map((alias) => `definition ${format(alias)}`);
  return [...facts, ...aliases.filter((fact) => scene.concernsOwner(fact))];
}

async function readQueues(scene: Scene): Promise<State> {
  const broker = brokerOf(scene);
  const facts: string[] = [];
  for (const name of [...broker.channelNames('queue')].filter((one) => scene.concernsOwner(one))) {
    const {
      settings,
      ready,
      inFlight,
      delayed,
      parked,
      bytes,
      sent,
      delivered,
      acknowledged,
      deadLettered,
      consumers,
    } = broker.queueStats(name)!;
    const counts = {
      messages: ready + inFlight,
      delayed,
      parked,
      bytes,
      sent,
      delivered,
      acknowledged,
      deadLettered,
    };
    facts.push(`data ${name} ${format(counts)}`, `data ${name} ${format(settings)}`);
    if (!DELIVERY_QUEUE.test(name)) facts.push(`live ${name} has ${consumers} consumers`);
    for (const state of ['ready', 'in-flight'] as const)
      facts.push(
        `live ${name} ${state} ${format(await broker.peek(name, MESSAGES_MAX, { state }).catch(format))}`,
      );
  }
  return facts;
}

function readLogsAndEvents(scene: Scene): State {
  const broker = brokerOf(scene);
  const logs = [...broker.channelNames('log')]
    .filter((name) => scene.concernsOwner(name))
    .flatMap((name) => {
      const { subscriptions, ...stats } = broker.logStats(name)!;
      return [`data ${format(stats)}`, `live ${name} has ${subscriptions} readers`];
    });
  const live = (['events', 'commands', 'queries'] as const).flatMap((kind) => broker.live.activity(kind));
  return [
    ...logs,
    ...live.filter(({ channel }) => scene.concernsOwner(channel)).map((one) => `live ${format(one)}`),
  ];
}

/** The ids of the owner's open connections. */
export async function readConnections(scene: Scene): Promise<string[]> {
  if (scene.ownerPorts.size === 0) return [];
  const { connections } = (await api('GET connections?search=red&max=1000').run(scene.as('root'))) as {
    connections: { id: string; peer: string }[];
  };
  return connections
    .filter(({ peer }) => scene.ownerPorts.has(Number(peer.split(':').at(-1))))
    .map(({ id }) => id);
}

export async function readState(scene: Scene, witness: Step | undefined, withLive: boolean): Promise<State> {
  const connections = withLive ? await readConnections(scene) : [];
  return [
    `data ${format(await witness?.run(scene.as('root')).catch(format))}`,
    ...connections.map((id) => `live connection ${id}`),
    ...readRegistry(scene),
    ...(await readQueues(scene)),
    ...readLogsAndEvents(scene),
  ].filter((fact) => withLive || !fact.startsWith('live'));
}

export function differences(before: State, after: State): string[] {
  return [
    ...before.filter((fact) => !after.includes(fact)).map((fact) => `- ${fact}`),
    ...after.filter((fact) => !before.includes(fact)).map((fact) => `+ ${fact}`),
  ];
}
