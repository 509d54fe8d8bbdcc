import { type Origin, QUOTA_KIND, RULE_KIND } from '../../../core/access/resource.ts';
import { isAdministrator } from '../../kit/access/administrator.ts';
import type { Clients } from '../../kit/access/clients.ts';
import {
  WILDCARD,
  type ScramUsers,
  type StoredRule,
  type StoredRules,
} from '../../kit/access/stored-access.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { KafkaConfig } from '../config.ts';
import { CLUSTER, invalid, USER_PREFIX } from './acl.ts';
import { AUTO_SUPER_USERS, namesSuperUsers } from './config.ts';

/** Kafka's name for a client that has proved none. */
export const ANONYMOUS_USER = 'ANONYMOUS';

const UNENFORCED =
  'The store has Kafka ACLs, which this configuration would not enforce. Start with the users or the access rules that it had, or set CONNECTORS_KAFKA_AUTHORIZER=true';

/** Whether this broker has ACLs, and who administers it. Only the configuration decides that, so no request can open it or lock them out. */
export class Authorizer {
  readonly clients: Pick<Clients, 'hasRules' | 'clientOf' | 'decidedClient'>;
  /** Undefined if there is no authorizer. */
  readonly rules: StoredRules | undefined;
  /** Undefined if nobody may change users and quotas. */
  readonly scram: ScramUsers | undefined;
  /** Whether ACLs alone decide, because the broker has no other access rules. */
  readonly standsAlone: boolean;
  readonly allowsUncovered: boolean;
  readonly stop: () => void;
  readonly #superUsers: ReadonlySet<string>;
  readonly #namesSuperUsers: boolean;
  #hasUnenforcedRules = false;

  /** Throws if the store has ACLs that would be ignored. */
  constructor(config: KafkaConfig, { clients, identity, ownBroker: { registry }, log }: ServerContext) {
    const isOn = config.authorizer || (clients.hasRules && identity.required);
    this.clients = clients;
    this.rules = isOn ? identity.stored?.rules : undefined;
    this.standsAlone = isOn && !clients.hasRules;
    this.allowsUncovered = this.standsAlone && config.allowEveryoneIfNoAclFound;
    this.#namesSuperUsers = namesSuperUsers(config.superUsers);
    // A token could have the name that stands for no login.
    this.#superUsers = new Set(
      superUsersOf(config).filter((name) => name !== ANONYMOUS_USER || !identity.required),
    );
    this.scram = isOn || (!clients.hasRules && this.hasAdministrator) ? identity.stored?.scram : undefined;
    if (!isOn && registry.count(RULE_KIND) > 0) throw new Error(UNENFORCED);
    if (identity.quotas === undefined && registry.count(QUOTA_KIND) > 0)
      log.warn(
        'The stored quotas do not apply, because nobody could change them. Set CONNECTORS_KAFKA_SUPER_USERS',
      );
    if (clients.hasRules && allowsEveryone(this.rules))
      log.warn(
        "Stored Kafka ACLs for User:* give every user access beyond its rights. Review them with `kafka-acls.sh --list --principal 'User:*'`",
      );
    // Another node of the cluster may have other settings.
    this.stop = registry.watch(RULE_KIND, () => {
      if (isOn || this.#hasUnenforcedRules) return;
      this.#hasUnenforcedRules = true;
      log.warn(`This node serves no more Kafka clients. ${UNENFORCED}`);
    });
  }

  get hasUnenforcedRules(): boolean {
    return this.#hasUnenforcedRules;
  }

  get hasAdministrator(): boolean {
    return this.clients.hasRules || this.#superUsers.size > 0;
  }

  /** Throws INVALID_REQUEST for an ACL that could lock everyone out, or that would be ignored although nobody has chosen that. */
  requireEnforceable({ type, user }: StoredRule): void {
    if (type === CLUSTER.type && this.allowsUncovered && !this.hasAdministrator)
      throw invalid(
        'An ACL for the cluster could lock everyone out. Set CONNECTORS_KAFKA_SUPER_USERS first.',
      );
    if (this.standsAlone && !this.#namesSuperUsers && this.#superUsers.has(user))
      throw invalid(
        `An ACL would not restrict ${USER_PREFIX}${user}, who is a super user by default. Name the super users in CONNECTORS_KAFKA_SUPER_USERS.`,
      );
  }

  isSuperUser(principal: string, origin: Origin): boolean {
    return this.clients.hasRules
      ? isAdministrator(this.clients.clientOf(principal, origin))
      : this.#superUsers.has(principal);
  }
}

function allowsEveryone(rules: StoredRules | undefined): boolean {
  return rules?.list().some(({ user, isAllowed }) => isAllowed && user === WILDCARD) === true;
}

function superUsersOf({
  acls,
  authorizer,
  superUsers,
  allowEveryoneIfNoAclFound,
  users,
}: KafkaConfig): readonly string[] {
  if (superUsers !== AUTO_SUPER_USERS)
    return superUsers.split(';').flatMap((principal) => principal.trim().slice(USER_PREFIX.length) || []);
  if (!authorizer || allowEveryoneIfNoAclFound) return [];
  // A declared ACL must apply to those whom it names.
  const named = new Set(acls.map(({ principal }) => principal.slice(USER_PREFIX.length)));
  const listed = named.has(WILDCARD) ? [] : users.map(({ name }) => name);
  return [ANONYMOUS_USER, ...listed].filter((name) => !named.has(name));
}
