import { inSlices } from '../../base/slices.ts';
import { isAdministrator } from '../../connectors/kit/access/administrator.ts';
import { isInternalSubscriptionName } from '../../core/channel-name.ts';
import type { Json } from '../api/responses/json.ts';
import { deliveriesOf, pausedAtOf } from '../pauses/paused.ts';
import { holdsWhilePaused, isReachedLimit, withLimitsReached } from '../problems/causes.ts';
import { STANDING, type StandingCode } from '../problems/codes.ts';
import { describeFinding } from '../problems/describe.ts';
import {
  BROKER_KEY,
  CHANNEL_KEY,
  isFailedConfirmation,
  logKey,
  queueKey,
  readerKey,
  type Finding,
} from '../problems/findings.ts';
import { lossWithoutConsumer, reprieveOf, warningOf } from '../problems/forecasts.ts';
import type { ClusterFindings } from '../problems/monitor.ts';
import { formatSpan, messages, withStop } from '../problems/words.ts';
import { delayQueuesOf } from './delay-queues.ts';
import { nodeIdOf, type Graph, type GraphNode } from './graph.ts';
import { HeldDeadLetters } from './held-dead-letters.ts';
import { Paths, type DeadLetterSources } from './paths.ts';
import { STRAY_QUEUE } from './stray-queues.ts';
import { routingOf, type ResourceStats, type ResourceView } from './view.ts';
import type { Resource, ResourceLink } from '../../connectors/kit/resources/resources.ts';

/** A consumer may be away for this long: between two polls, during a restart, or before its first message. */
const ABSENCE_MS_MAX = 60_000;
/** A dead-letter queue is growing if it holds more than it did this long ago. */
const GROWTH_MINUTES = 5;
/** Most missing resources that one node's problems name. */
const MISSING_PER_NODE_MAX = 10;

/** Something that is probably wrong. */
type Problem = Json<'Problem'>;

function problem(code: StandingCode, message: string): Problem {
  return { code, message, ...STANDING[code] };
}

export function missingTarget({ type, name }: GraphNode, isForDeadLetters: boolean): Problem {
  const what = isForDeadLetters ? 'Dead letters' : 'Messages';
  return problem('missing-target', `${what} go to ${type} '${name}', which does not exist.`);
}

/** The links of a node that look intact on the map, and carry nothing. */
function linkProblems(node: GraphNode): readonly Problem[] {
  return node.edges.flatMap(({ from, to, relation, onward }) => {
    if (from === node && onward?.obstacle !== undefined)
      return problem('no-dead-letter-queue', `Its dead letters have no queue to go to: ${onward.obstacle}.`);
    if (to === node && from.isMissing && relation === 'subscription')
      return problem('missing-source', `It gets no messages, because its ${from.type} does not exist.`);
    return [];
  });
}

/** Empty unless the resource moves messages, as a route does, and waits. */
export function routeProblems(view: ResourceView, resource: Resource): readonly Problem[] {
  const { type, name } = resource;
  const reason = view.whyWaiting(resource);
  return reason === undefined ? [] : [problem('route-waiting', `The ${type} '${name}' waits. ${reason}`)];
}

/** Empty unless an operator has paused the resource. A pause that will lose messages says when. */
function pauseProblems(view: ResourceView, resource: Resource, subject: string): readonly Problem[] {
  const { broker, clock } = view.parts;
  const pausedAt = pausedAtOf(broker, resource);
  if (pausedAt === undefined) return [];
  const from = deliveriesOf(resource);
  const queue = from?.kind === 'queue' ? broker.queueStats(from.channel) : undefined;
  const { lag, oldestAgeMs = 0, inRate = 0 } = view.statsOf(resource);
  const waiting = queue?.ready ?? lag ?? 0;
  const forecast =
    queue === undefined || waiting === 0
      ? undefined
      : lossWithoutConsumer(queue.settings, { ready: waiting, ageMs: oldestAgeMs, perSecond: inRate });
  const backlog = waiting === 0 ? '' : `, with ${messages(waiting)} waiting`;
  const lasted = formatSpan(Math.max(clock.now() - pausedAt, 0));
  return [
    {
      code: 'paused',
      message: `${subject} been paused for ${lasted}${backlog}.${warningOf(forecast)}`,
      advice: STANDING.paused.advice + reprieveOf(forecast),
    },
  ];
}

/** For a route's own page. The list has the pause at its source. */
export function pausedSource(
  view: ResourceView,
  linked: readonly { readonly link: ResourceLink; readonly node: GraphNode }[],
): readonly Problem[] {
  return linked.flatMap(({ link, node: { resource, type, name } }) =>
    link.relation === 'source' && resource !== undefined
      ? pauseProblems(view, resource, `Its source, the ${type} '${name}', has`)
      : [],
  );
}

function headerProblems(view: ResourceView, queue: Resource): readonly Problem[] {
  const missing = view.missingHeaderOf(queue);
  if (missing === undefined) return [];
  const message = `Its messages are not grouped: none of the ${missing.seen} that were looked at has the group header '${missing.header}'.`;
  return [problem('group-header-missing', message)];
}

/** The one list of problems: what the nodes have found in their samples, and what a graph shows by itself. */
export class Problems {
  readonly unreachableNodes: number;
  readonly #findings = new Map<string, Finding[]>();
  readonly #failedConfirmations = new Map<string, Finding<'delivery-failing'>>();
  readonly #resting: ReadonlySet<string>;
  readonly #view: ResourceView;
  /** The queues that get dead letters, by node id. */
  readonly #deadLetterQueues = new Map<string, DeadLetterSources & { depthBefore: number }>();
  readonly #held: HeldDeadLetters;
  /** The node ids of the delay queues, and of the queues that their messages expire into. */
  readonly #delayQueues = new Set<string>();
  readonly #behindDelays = new Set<string>();

  private constructor(view: ResourceView, { resting, unreachableNodes }: ClusterFindings) {
    this.#view = view;
    this.#held = new HeldDeadLetters(view);
    this.#resting = new Set(resting);
    this.unreachableNodes = unreachableNodes;
  }

  static async of(view: ResourceView, graph: Graph): Promise<Problems> {
    const found = await view.parts.findings();
    const problems = new Problems(view, found);
    await inSlices(found.findings, (finding) => {
      const subject = finding.subject === CHANNEL_KEY ? subjectOfSource(view, finding) : finding.subject;
      if (isFailedConfirmation(finding)) problems.#failedConfirmations.set(subject, finding);
      else problems.#findings.getOrInsert(subject, []).push(finding);
    });
    await Promise.all(graph.edges.flatMap(({ route }) => route?.flow?.refresh?.() ?? []));
    const paths = await Paths.of(graph);
    const delayQueues = await delayQueuesOf(view, { graph, paths, held: problems.#held });
    await inSlices(delayQueues, ([{ id }, targets]) => {
      problems.#delayQueues.add(id);
      for (const target of targets) problems.#behindDelays.add(target.id);
    });
    const keys: string[] = [];
    await inSlices(await paths.deadLetterQueues(delayQueues), ([{ id, resource }, { isDirect, sources }]) => {
      if (resource === undefined) return;
      problems.#deadLetterQueues.set(id, { isDirect, sources, depthBefore: 0 });
      keys.push(view.historyKeyOf(resource));
    });
    const depths =
      keys.length === 0 ? [] : await view.parts.history.depthsBefore(keys, GROWTH_MINUTES * 60_000);
    for (const [i, queue] of [...problems.#deadLetterQueues.values()].entries())
      queue.depthBefore = depths[i] ?? 0;
    return problems;
  }

  /** Fetches what `at` needs of these resources. */
  async refresh(resources: readonly Resource[]): Promise<void> {
    await this.#view.refresh(resources);
    for (const queue of resources) {
      const id = nodeIdOf(queue);
      if (queue.role !== 'queue' || this.#deadLetterQueues.has(id) || this.#behindDelays.has(id)) continue;
      if (await this.#held.areIn(queue))
        this.#deadLetterQueues.set(id, { isDirect: true, sources: new Set(), depthBefore: Infinity });
    }
  }

  /** Undefined unless the node is a dead-letter queue. */
  deadLetterSourcesOf({ id }: GraphNode): ReadonlySet<GraphNode> | undefined {
    return this.#deadLetterQueues.get(id)?.sources;
  }

  /** Those that are judged by progress come first. */
  at(node: GraphNode, stats: ResourceStats): readonly Problem[] {
    const pause =
      node.resource === undefined ? [] : pauseProblems(this.#view, node.resource, 'Its deliveries have');
    const isPaused = pause.length > 0;
    const standing = [
      ...pause,
      ...this.#standingAt(node, stats).filter(({ code }) => code !== 'no-consumer' || !isPaused),
    ];
    const carriers = new Set(node.edges.flatMap(({ from, carrier }) => (from === node && carrier) || []));
    const ofCarriers = [...carriers].flatMap((carrier) =>
      this.ofCarrier(carrier).map((one) => ({ ...one, related: { kind: carrier.kind, id: carrier.id } })),
    );
    if (this.#findings.size + this.#resting.size === 0) return [...ofCarriers, ...standing];
    const subjects = this.#subjectsOf(node);
    const isResting = subjects.some((subject) => this.#resting.has(subject));
    return withLimitsReached(
      subjects.flatMap((subject) => this.#about(subject, isReachedLimit)),
      [
        ...subjects.flatMap((subject) =>
          this.#about(subject, (one) => !isReachedLimit(one) && (!isPaused || holdsWhilePaused(one.code))),
        ),
        ...ofCarriers,
        ...standing.filter(({ code }) => code !== 'no-consumer' || !isResting),
      ],
    );
  }

  /** What is wrong with a resource that is an edge of the graph. */
  ofCarrier(resource: Resource): readonly Problem[] {
    const pause = pauseProblems(this.#view, resource, `The ${resource.type} '${resource.name}' has`);
    if (pause.length > 0)
      return [...this.#about(readerKey(resource), ({ code }) => holdsWhilePaused(code)), ...pause];
    if (routingOf(resource).inactive !== 'unconfirmed') return this.#about(readerKey(resource));
    const failed = this.#failedConfirmations.get(readerKey(resource));
    const why =
      failed !== undefined && this.#view.client.may({ ...failed.source, access: 'read' })
        ? ` The request to confirm it has failed: ${withStop(failed.facts.error)}`
        : '';
    const message = `The endpoint of the ${resource.type} '${resource.name}' has not confirmed it, and gets no messages. They are not kept for it.${why}`;
    return [problem('unconfirmed', message)];
  }

  /** Those that belong to no resource of the graph. Those without a channel name users, so they are for administrators. */
  ofBroker(): readonly Problem[] {
    return [
      ...(isAdministrator(this.#view.client) ? this.#about(BROKER_KEY) : []),
      ...this.#about(CHANNEL_KEY),
    ];
  }

  #about(subject: string, isWanted: (finding: Finding) => boolean = () => true): readonly Problem[] {
    const { client, parts } = this.#view;
    const findings = (this.#findings.get(subject) ?? []).filter(isWanted);
    return findings.flatMap((finding) => describeFinding(finding, client, parts.clock.now()) ?? []);
  }

  #subjectsOf({ resource }: GraphNode): readonly string[] {
    if (resource === undefined) return [];
    const { broker } = this.#view.parts;
    if (resource.usesLog) return [logKey(broker.resolve(resource.channel))];
    if (resource.role !== 'queue') return [readerKey(resource)];
    return [resource.channel, ...(resource.deadLetterQueues ?? [])].map((one) =>
      queueKey(broker.resolve(one)),
    );
  }

  #standingAt(node: GraphNode, stats: ResourceStats): readonly Problem[] {
    if (node.isMissing)
      return [
        problem(
          'missing',
          `The ${node.type} '${node.name}' does not exist, but other resources refer to it.`,
        ),
      ];
    if (node.kind === STRAY_QUEUE) {
      const message =
        "This queue has a protocol's prefix, but that protocol's clients cannot receive from it. Move its messages, and delete it.";
      return [problem('stray', message)];
    }
    if (node.role === 'reader') return readerProblems(stats);
    const outgoing = node.edges.filter(({ from }) => from === node);
    const problems = outgoing
      .filter(({ to }) => to.isMissing)
      .slice(0, MISSING_PER_NODE_MAX)
      .map(({ to, relation }) => missingTarget(to, relation === 'dead-letter'));
    problems.push(...linkProblems(node));
    for (const { carrier, to } of outgoing)
      if (carrier && !to.isMissing) problems.push(...routeProblems(this.#view, carrier));
    if (node.resource !== undefined)
      problems.push(
        ...routeProblems(this.#view, node.resource),
        ...headerProblems(this.#view, node.resource),
      );
    if (
      outgoing.length === 0 &&
      (stats.inRate ?? 0) > 0 &&
      // Such a topic keeps its records for readers that come later.
      stats.partitions === undefined &&
      this.#view.subscriberKindsOf(node.kind).length > 0
    )
      problems.push(
        problem('unrouted', 'Messages are published to it, but nothing is subscribed or bound to it.'),
      );
    const isPushed = outgoing.some(({ to, route }) => to.role === 'endpoint' || route !== undefined);
    // The backlog behind an alias is reported for the alias's target.
    const backlog = outgoing.some(({ relation }) => relation === 'alias')
      ? undefined
      : this.#backlog(node, stats, isPushed);
    return backlog === undefined ? problems : [...problems, backlog];
  }

  #backlog({ id, resource }: GraphNode, stats: ResourceStats, isPushed: boolean): Problem | undefined {
    const { ready = 0, delayed = 0, inFlight = 0, idleMs = Infinity } = stats;
    const depth = ready + delayed + inFlight;
    if (depth === 0 || this.#delayQueues.has(id)) return undefined;
    const { unusedMs = Infinity, readyMs = Infinity } = (resource && this.#view.absenceOf(resource)) ?? {};
    const isConsumed = isPushed || inFlight > 0 || Math.min(idleMs, unusedMs) < ABSENCE_MS_MAX;
    const deadLetters = this.#deadLetterQueues.get(id);
    // A retry loop sends dead letters back through the exchange of the work queue, which is no dead-letter queue.
    if (deadLetters !== undefined && (deadLetters.isDirect || !isConsumed)) {
      const holds = `holds ${messages(depth)}`;
      const growth = depth - deadLetters.depthBefore;
      return growth > 0
        ? problem(
            'dead-letters-growing',
            `This dead-letter queue is growing: it ${holds}, ${growth} more than ${GROWTH_MINUTES} minutes ago.`,
          )
        : problem('dead-letters', `This dead-letter queue ${holds}.`);
    }
    if (ready === 0 || isConsumed || readyMs < ABSENCE_MS_MAX) return undefined;
    return this.#unconsumed(resource, stats);
  }

  #unconsumed(
    resource: Resource | undefined,
    { ready = 0, oldestAgeMs = 0, inRate = 0 }: ResourceStats,
  ): Problem | undefined {
    const queue = resource && this.#view.parts.broker.queueStats(resource.channel, true);
    const forecast =
      queue && lossWithoutConsumer(queue.settings, { ready, ageMs: oldestAgeMs, perSecond: inRate });
    // Nobody is expected to read a queue in which messages have only been set aside.
    if (forecast === undefined && queue?.movedIn !== undefined && queue.sent + queue.delivered === 0)
      return undefined;
    return {
      code: 'no-consumer',
      message: `It has ${messages(ready)} ready and no consumer.${warningOf(forecast)}`,
      advice: STANDING['no-consumer'].advice + reprieveOf(forecast),
    };
  }
}

/** The subject of the resource that a finding's source names, if the graph has a node for it. */
function subjectOfSource({ manager, parts }: ResourceView, { source: { kind, channel } }: Finding): string {
  const resource = kind === 'queue' || kind === 'log' ? manager.find(channel) : undefined;
  // No connector finds a plain queue or log, which has no prefix.
  if (
    !manager.prefixes.some(({ prefix }) => channel.startsWith(prefix)) &&
    !isInternalSubscriptionName(channel)
  ) {
    if (kind === 'queue' && parts.broker.queueStats(channel) !== undefined)
      return queueKey(parts.broker.baseOf(channel));
    if (kind === 'log' && parts.broker.logStats(channel) !== undefined)
      return logKey(parts.broker.resolve(channel));
  }
  if (resource?.usesLog === true) return logKey(parts.broker.resolve(resource.channel));
  if (resource?.role === 'queue') return queueKey(parts.broker.resolve(resource.channel));
  return resource?.role === 'topic' && resource.isImplicit !== true ? readerKey(resource) : CHANNEL_KEY;
}

/** Consumers that choose their own partitions commit without being members, so a recent commit counts as a consumer. */
function readerProblems(stats: ResourceStats): readonly Problem[] {
  const { lag = 0, partitionsWithUnknownLag: unknown = 0, consumers = 0, idleMs = Infinity } = stats;
  if (lag + unknown === 0 || consumers > 0 || idleMs < ABSENCE_MS_MAX) return [];
  const partitions = unknown === 1 ? '1 partition that has' : `${unknown} partitions that have`;
  const message =
    lag === 0
      ? `It has no members, and its lag is unknown in ${partitions} records and no commit.`
      : `It is ${unknown === 0 ? '' : 'at least '}${messages(lag)} behind and has no members.`;
  return [problem('no-consumer', message)];
}
