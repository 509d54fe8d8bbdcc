import type { Table } from '../../../input/schemas/read.ts';
import { clientFor } from '../access/access-policy.ts';
import type { Identity, ListedClient, Wants, Suffice } from '../model/clients.ts';
import { isImported } from '../access/imported-users.ts';
import type { LocalAccess } from '../access/local-access.ts';
import type { Binding } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';
import { notAuthorised, notFound } from './http-error.ts';
import { InProcessClient } from './in-process-client.ts';
import { listClient } from './views/clients.ts';
import { History } from './views/history.ts';
import { allStats } from './views/stats.ts';
import { Statistics } from './views/statistics.ts';
import type { NodeFacts } from './views/node.ts';
import { redirectionAccess } from './redirection.ts';
import { Views } from './views/views.ts';
import { channelName } from '../../../core/channel-name.ts';
import type { Tag } from './routes/rights.ts';
import type { AdminContext } from '../shovels/running.ts';

/** The RabbitMQ user tags that give access to the management API. */
const TAGS = ['administrator', 'monitoring', 'policymaker', 'management'];
/** The first path segments of the routes that report message counts. */
const COUNTING = ['overview', 'queues', 'vhosts'];
const NOT_AUTHORISED = 'User not authorised to access object';

/** What the handlers of the management API work with. */
export class Api {
  readonly context: AdminContext;
  readonly users: LocalAccess;
  readonly views: Views;
  /** Ports that are open, for the overview and health checks. */
  readonly listeners: () => readonly {
    readonly name: string;
    readonly host: string;
    readonly port: number;
  }[];
  /** Absent for an import, which reads no stats. */
  readonly node: NodeFacts | undefined;
  readonly #history: History;

  constructor(context: AdminContext, users: LocalAccess, listeners: Api['listeners'], node?: NodeFacts) {
    this.context = context;
    this.users = users;
    this.listeners = listeners;
    this.node = node;
    this.#history = new History(context.clock);
    this.views = this.viewsFor(new URLSearchParams());
  }

  /** Returns the function that stops it. */
  startSampling(): () => void {
    const { supervise, remoteStats } = this.context;
    const list = (): ReturnType<typeof allStats> => allStats(this.context, this.views.connections());
    return this.#history.start(() => remoteStats?.refresh().then(list) ?? list(), supervise);
  }

  /** The open connections of all nodes. In a cluster, this also brings the counters and the numbers of consumers up to date. */
  async clients(
    query = new URLSearchParams(),
    wants: Wants = {},
    suffice?: Suffice,
  ): Promise<readonly ListedClient[]> {
    return [
      ...this.ownClients(query, wants),
      ...((await this.context.remoteStats?.clients(query, wants, suffice)) ?? []),
    ];
  }

  ownClients(query: URLSearchParams, wants: Wants): readonly ListedClient[] {
    const hasSamples = wants.view === 'connection' || wants.view === 'channels';
    const views = hasSamples ? this.viewsFor(query, { isList: wants.named === undefined }) : this.views;
    return views.connections().map((info) => listClient(views, info, wants));
  }

  /** Views with the samples that a query asks for. Throws 400 for an invalid range. */
  viewsFor(query: URLSearchParams, { isList = false } = {}): Views {
    return new Views(this.context, new Statistics(this.#history, query, isList));
  }

  /**
   * Returns the identity with its management tags, or undefined if it has no tag that gives access
   * to this API.
   */
  admitted(identity: Identity): Identity | undefined {
    const tags = this.context.access.managementTags(identity);
    return tags.some((tag) => TAGS.includes(tag)) ? { ...identity, tags } : undefined;
  }

  /** Whether the user has the tag or is an administrator. Without `vhost`, a tag counts only if it holds everywhere. */
  hasTag(identity: Identity, tag: Tag, vhost?: string): boolean {
    const tags = vhost === undefined ? identity.tags : this.context.access.managementTags(identity, vhost);
    return tags.includes(tag) || tags.includes('administrator');
  }

  /** Throws 401 unless the user `hasTag`. */
  requireTag(identity: Identity, tag: Tag, vhost?: string): void {
    if (this.hasTag(identity, tag, vhost)) return;
    const { clients, importedUsers, topology } = this.context;
    const channel = vhost === undefined ? channelName('amqp') : topology.mapping.wholeVhost(vhost);
    clientFor(clients, identity).noteRefusal({ kind: 'queue', access: 'manage', channel });
    const hasRights = importedUsers.standing === 'secured' && !isImported(identity);
    throw notAuthorised(
      hasRights ? `${NOT_AUTHORISED}: this needs read, write and manage on '${channel}'` : NOT_AUTHORISED,
    );
  }

  /** Whether the user may see other users' connections, channels and consumers. */
  monitors({ tags }: Identity): boolean {
    return tags.includes('administrator') || tags.includes('monitoring');
  }

  /** A virtual host: 404 when there is none, or when the user may not see it. */
  vhost(name: string | undefined, identity: Identity): Vhost {
    const vhost = name === undefined ? undefined : this.context.topology.vhosts.known(name);
    if (vhost === undefined || !this.sees(vhost, identity)) throw notFound();
    return vhost;
  }

  /** The virtual hosts a user may see. */
  vhosts(identity: Identity): readonly Vhost[] {
    return this.context.topology.vhosts.all.filter((vhost) => this.sees(vhost, identity));
  }

  /** Brings up to date the counts that the answer for a path shows. */
  async recount([first = '', vhostName, queueName]: readonly string[], identity: Identity): Promise<void> {
    const { broker, remoteStats, shovels } = this.context;
    if (first === 'exchanges' || first === 'vhosts') await remoteStats?.clients(new URLSearchParams(), {});
    if (first === 'shovels') await shovels.everywhere('settled', '');
    if (!COUNTING.includes(first)) return;
    const channels = this.vhosts(identity)
      .filter(({ name }) => vhostName === undefined || name === vhostName)
      .flatMap(({ queues }) =>
        queueName === undefined ? [...queues.values()] : (queues.get(queueName) ?? []),
      )
      .map(({ channel }) => channel);
    await broker.refresh(channels)?.catch(() => undefined);
  }

  sees(vhost: Vhost, identity: Identity): boolean {
    return this.monitors(identity) || this.context.access.mayOpen(identity, vhost.name);
  }

  /** Users see their own connections. Monitoring users and administrators see all. */
  seesConnection({ user }: ListedClient, identity: Identity): boolean {
    return this.monitors(identity) || user === identity.user;
  }

  /**
   * The broker's access rules hide the queues and exchanges that a client may neither read nor
   * write.
   */
  seesResource(vhost: Vhost, identity: Identity, name: string): boolean {
    const isBuiltIn = name === '' || (name.startsWith('amq.') && !vhost.queues.has(name));
    return isBuiltIn || this.context.access.sees(identity, vhost.name, name);
  }

  /** Throws 404, and audits the refusal, for a queue or an exchange that is hidden from the user. */
  requireSeen(vhost: Vhost, identity: Identity, name: string): void {
    if (this.seesResource(vhost, identity, name)) return;
    this.context.access.noteRefusal(identity, vhost.name, { permission: 'read', rule: 'sight' }, name);
    throw notFound();
  }

  seesBinding(vhost: Vhost, identity: Identity, endpoints: Pick<Binding, 'source' | 'destination'>): boolean {
    return [endpoints.source, endpoints.destination.name].every((name) =>
      this.seesResource(vhost, identity, name),
    );
  }

  /** Logs one warning for a field of a request that RabbitMQ acts on and this broker does not. */
  warnIgnored(values: Table, field: string): void {
    if (values[field]) this.context.topology.ignored.check('management API field', [field], {});
  }

  client(vhost: Vhost, identity: Identity): InProcessClient {
    return new InProcessClient(this.context, vhost, identity);
  }

  /** An administrator's client for imports: only redirecting messages is checked, against the broker's access rules. */
  freeClient(vhost: Vhost, identity: Identity): InProcessClient {
    const access = redirectionAccess(this.context.access);
    return new InProcessClient({ ...this.context, access }, vhost, identity);
  }
}
