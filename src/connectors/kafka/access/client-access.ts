import { ALL_GRANTS } from '../../../core/access/policy.ts';
import { nameOf } from '../../../core/access/principal.ts';
import { ADMINISTRATION, type Origin } from '../../../core/access/resource.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import { WILDCARD, type NamedResource, type StoredRule } from '../../kit/access/stored-access.ts';
import { CLUSTER_CHANNEL } from '../session/rights.ts';
import { resourceOfChannel } from '../topics/names.ts';
import type { ApiName } from '../wire/schema.ts';
import { CLUSTER } from './acl.ts';
import type { Operation } from './config.ts';
import { ANONYMOUS_USER, type Authorizer } from './authorizer.ts';
import { REQUEST_OPERATIONS, type RequestOperations } from './request-operations.ts';

/** An ACL that allows one of these also allows the key. One that denies it does not deny the key. */
const IMPLIED_BY: Partial<Record<Operation, readonly string[]>> = {
  Describe: ['Read', 'Write', 'Delete', 'Alter'],
  DescribeConfigs: ['AlterConfigs'],
};
/** The characters of the keys in one connection's cache of verdicts, which is then cleared. */
const CACHED_CHARS_MAX = 16_384;
/** It stands for the rest of a name that no ACL has. */
const ANY_ENDING = '\0';

/** Undefined: no ACL decides, so the client's other rights do. */
type Verdict = boolean | undefined;

/** Applies the ACLs to one login, as Kafka's standard authorizer does. */
export class ClientAccess {
  readonly #authorizer: Authorizer;
  readonly #client: ProtocolClient;
  readonly #origin: Origin;
  readonly #hasToken: boolean;
  readonly #principal: string;
  readonly #clients = new Map<RequestOperations, ProtocolClient>();
  #cache = { version: 0, chars: 0, verdicts: new Map<string, Verdict>() };

  constructor(authorizer: Authorizer, client: ProtocolClient, origin: Origin, hasToken: boolean) {
    this.#hasToken = hasToken;
    this.#authorizer = authorizer;
    this.#client = client;
    this.#origin = origin;
    this.#principal = client.isChecked || client.isProven === true ? client.principal : ANONYMOUS_USER;
  }

  get isSuperUser(): boolean {
    return this.#authorizer.isSuperUser(this.#principal, this.#origin);
  }

  /** Whether the client lacks even what every other user may do, such as reading the broker's settings, unless an ACL allows it. */
  get needsAcls(): boolean {
    const { standsAlone, rules, scram } = this.#authorizer;
    return (
      standsAlone ||
      (rules !== undefined && scram?.isScramOnly(this.#principal) === true && !this.#client.reaches(''))
    );
  }

  /** The client for one request. Its checks and its broker reach a resource only if the request's operation is allowed there. */
  clientFor(request: ApiName): ProtocolClient {
    const { rules, scram, standsAlone, hasUnenforcedRules } = this.#authorizer;
    if (hasUnenforcedRules)
      throw new BrokerError('unavailable', 'This node does not enforce the stored ACLs');
    // Only Kafka's ports refuse such a token, so that creating a user locks nobody out of the others.
    if (this.#hasToken && scram?.isReserved(this.#client.clientId) === true && !this.isSuperUser) {
      this.#client.noteRefusal(
        { kind: 'log', access: 'read', channel: CLUSTER_CHANNEL },
        "use a SCRAM user's name for",
      );
      throw new BrokerError('unauthenticated', 'The token has the name of a local user');
    }
    const operations = REQUEST_OPERATIONS[request];
    const isChange = scram !== undefined && operations.cluster?.startsWith('Alter') === true;
    return standsAlone || isChange || (rules?.count ?? 0) > 0
      ? this.#decidedClient(operations)
      : this.#client;
  }

  /** `otherwise` is the answer of the client's other rights. */
  may(
    operation: Operation,
    resource: NamedResource,
    otherwise: (client: ProtocolClient) => boolean,
  ): boolean {
    return this.#verdict(operation, resource) ?? (!this.needsAcls && otherwise(this.#client));
  }

  /** Whether an ACL denies it, and the client is no super user. */
  isDenied(operation: Operation, resource: NamedResource): boolean {
    return this.#verdict(operation, resource) === false;
  }

  /** For what needs no right unless ACLs say so. A refusal is audited. */
  isRefusedOnCluster(operation: Operation): boolean {
    if (this.may(operation, CLUSTER, () => true)) return false;
    this.clientFor('DescribeCluster').noteRefusal(
      { kind: 'log', access: 'manage', channel: CLUSTER_CHANNEL },
      operation,
    );
    return true;
  }

  mayWriteSomeTopic(): boolean {
    const mayWrite = (name: string): boolean => this.#verdict('Write', { type: 'topic', name }) === true;
    if (!this.needsAcls || mayWrite(ANY_ENDING)) return true;
    return (this.#authorizer.rules?.list() ?? []).some(
      (rule) =>
        rule.type === 'topic' &&
        rule.isAllowed &&
        (rule.user === nameOf(this.#principal) || rule.user === WILDCARD) &&
        isAbout('Write', rule) &&
        mayWrite(rule.isPrefix ? rule.name + ANY_ENDING : rule.name),
    );
  }

  #decidedClient(operations: RequestOperations): ProtocolClient {
    const client =
      this.#clients.get(operations) ??
      this.#authorizer.clients.decidedClient(this.#principal, this.#origin, (channel, granted) => {
        const verdict = this.#verdictOn(channel, operations);
        if (verdict === undefined) return granted;
        return verdict ? ALL_GRANTS : 0;
      });
    this.#clients.set(operations, client);
    return client;
  }

  #verdictOn(channel: ChannelName, operations: RequestOperations): Verdict {
    const resource =
      channel === CLUSTER_CHANNEL || channel === ADMINISTRATION ? CLUSTER : resourceOfChannel(channel);
    if (resource === undefined) return this.isSuperUser || undefined;
    const operation = operations[resource.type as keyof RequestOperations];
    if (operation === undefined) return this.isSuperUser;
    const { orCluster } = operations;
    return (
      (orCluster !== undefined && this.#verdict(orCluster, CLUSTER) === true) ||
      this.#verdict(operation, resource)
    );
  }

  #verdict(operation: Operation, resource: NamedResource): Verdict {
    const version = this.#authorizer.rules?.version ?? 0;
    if (version !== this.#cache.version || this.#cache.chars > CACHED_CHARS_MAX)
      this.#cache = { version, chars: 0, verdicts: new Map() };
    const { verdicts } = this.#cache;
    const key = `${operation} ${resource.type} ${resource.name}`;
    if (!verdicts.has(key)) {
      verdicts.set(key, this.#evaluate(operation, resource));
      this.#cache.chars += key.length;
    }
    const verdict = verdicts.get(key);
    // With access rules, an administrator's own rights allow everything.
    if (verdict === true || (verdict === undefined && this.#client.isChecked)) return verdict;
    return this.isSuperUser || verdict;
  }

  #evaluate(operation: Operation, resource: NamedResource): Verdict {
    const { rules, allowsUncovered } = this.#authorizer;
    if (allowsUncovered && rules?.covers(resource) === false) return true;
    const own = (rules?.matching(nameOf(this.#principal), this.#origin, resource) ?? []).filter((rule) =>
      isAbout(operation, rule),
    );
    return own.length === 0 ? undefined : own.every(({ isAllowed }) => isAllowed);
  }
}

function isAbout(operation: Operation, rule: StoredRule): boolean {
  const isImplied = rule.isAllowed && IMPLIED_BY[operation]?.includes(rule.operation) === true;
  return rule.operation === operation || rule.operation === 'All' || isImplied;
}
