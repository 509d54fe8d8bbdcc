// What a connector tells the reconciler about the resources that a file can declare (ADR-0102). All decisions are the reconciler's.
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Actor, Definition, ResourceLink } from '../resources/resources.ts';

/** What one file declares: the entries of each list, by the setting's key. They have passed the setting's schema. */
export type DeclaredLists = Readonly<Record<string, readonly unknown[] | undefined>>;

/** The kinds of one connector, with the way from a file to their resources. */
export interface DeclaredResources {
  /** Resources are created in this order of their kinds, and removed in the opposite order. */
  readonly kinds: readonly DeclaredKind[];
  /** The resources that the lists declare. It changes nothing, and reads no file, because the lists may come from a client. */
  wanted(lists: DeclaredLists): readonly Declaration[] | Promise<readonly Declaration[]>;
  /** Converts what the kinds' operations throw. Absent: they throw BrokerError. */
  readonly brokerErrorOf?: ((caught: unknown) => BrokerError) | undefined;
}

/** A resource that has to exist. */
export interface Declaration {
  /** Where it is written, for error messages: `connectors.aws.queues[0] (orders)`. */
  readonly place: string;
  readonly kind: string;
  /** Has passed the kind's schema. It holds no part that is declared as a resource of its own, such as a topic's subscriptions. */
  readonly definition: Definition;
  /** Set if `definition` refers to resources that may be declared later: the same without these references. It is created from this. */
  readonly withoutReferences?: Definition | undefined;
  /** The file only needs it to exist, as a schedule needs its group. One that exists is left as it is, and is not adopted. */
  readonly isImplied?: boolean;
}

/** The operations are those of the protocol's clients, with the same validation and the same checks of the actor's rights. */
export interface DeclaredKind<D extends Definition = Definition> {
  /** Such as `sqs-queue`. It is stored with each declared resource, so it must never change. */
  readonly kind: string;
  /** Such as `SQS queue`. */
  readonly type: string;
  /** Another kind, of which no resource can exist beside one of this kind with the same id. */
  readonly sharesIdsWith?: string | undefined;
  /** The result for one resource depends on what has been done to others of this kind, so no two operations run at the same time. */
  readonly isOrdered?: true;
  /** The id of the resource that a definition describes. Undefined while the server has yet to assign it. */
  idOf(definition: D): string | undefined;
  present(id: string): Present | undefined;
  create(actor: Actor, definition: D): Promise<unknown>;
  /**
   * Makes the resource what `create` would have made of the definition, so a field that is not listed returns to its default. It keeps the
   * messages, and changes nothing if there is no difference. It rejects with `FixedFields`, before any change, if the protocol forbids one.
   */
  conform(actor: Actor, id: string, definition: D): Promise<unknown>;
  /** With `ifEmpty`, it rejects with `precondition` and changes nothing if a message in any state would be lost, even one that has just arrived. */
  remove(actor: Actor, id: string, ifEmpty: boolean): Promise<unknown>;
  /** Called in place of `remove` for a resource that is gone already, if the kind has stored something about it. */
  forget?(id: string): Promise<void>;
  /** Says why the resource cannot be removed now, even with `--prune`: `it has queues`. It is asked just before `remove`. */
  whyKept?(id: string): string | undefined;
  /** For a kind whose resources exclude or continue each other: the kind as it creates and changes them while all of this is applied. */
  during?(edit: { readonly wanted: readonly D[]; readonly leaving: readonly string[] }): DeclaredKind<D>;
}

/** A resource as it is now. */
export interface Present {
  /** Tells it from the others of its kind, for people. */
  readonly name: string;
  /**
   * Its settings, as JSON. Two resources that behave alike have equal states, however each got there. The state holds nothing that changes
   * by itself or by use, and no secret in clear text, but a changed secret changes it.
   */
  readonly state: Definition;
  /** The resources that it refers to. Each must exist. */
  readonly links: readonly ResourceLink[];
  /** Senders address it, and it keeps their messages, as a queue does. It is removed only on request, even while it is empty. */
  readonly isStore: boolean;
  /** It ends by use or with time, as an auto-delete queue does. That is not reported, and the next run creates it again. */
  readonly isTemporary?: boolean;
  /** The channels whose messages its removal deletes. They need not exist. */
  readonly queues: readonly ChannelName[];
  readonly logs: readonly ChannelName[];
  isVisibleTo(client: Client): boolean;
  /** Throws AccessDenied unless the client may change it. */
  requireControl(client: Client): void;
}

/** The protocol changes these fields only by creating the resource again. */
export class FixedFields extends BrokerError {
  readonly fields: readonly string[];

  constructor(fields: readonly string[]) {
    super('precondition', `${fields.join(', ')} cannot be changed`);
    this.fields = fields;
  }
}

/** A connector's lists under their own names: `listsAt<AwsConfig>(lists, 'connectors.aws')('queues')`. */
export function listsAt<Config>(
  lists: DeclaredLists,
  group: string,
): <Name extends keyof Config & string>(name: Name) => Config[Name] {
  return <Name extends keyof Config & string>(name: Name) =>
    (lists[`${group}.${name}`] ?? []) as Config[Name];
}

/** The declarations in a list setting. `key` is the setting's key. */
export function declarationsIn<D extends Definition>(
  key: string,
  kind: string,
  definitions: readonly D[],
  nameOf = (definition: D): string => String(definition['name']),
): readonly (Declaration & { readonly definition: D })[] {
  return definitions.map((definition, i) => ({
    place: `${key}[${i}] (${nameOf(definition)})`,
    kind,
    definition,
  }));
}
