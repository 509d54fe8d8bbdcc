/** What an operation needs and whether it is audited. A protocol's dispatcher enforces it (ADR-0010). */
import type { Authority } from '../../../core/access/authority.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { Access, ResourceKind } from '../../../core/access/resource.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { checkAs } from './attempted.ts';

/** With `any`, each of the three rights is enough. */
export type Right = Access | 'any';

export interface Need {
  readonly right: Right;
  readonly kind: ResourceKind;
  readonly channel: ChannelName;
}

/**
 * Lists the rights on every resource that is read, changed or created, also implicitly. `false` and `undefined` are skipped, so that an
 * entry can be conditional. It is never called on a broker without rules.
 */
export type Needs<Subject> = (subject: Subject, client: Client) => readonly (Need | false | undefined)[];

/** Why the dispatcher checks nothing. */
export interface Nothing {
  readonly reason: string;
  /** The operation does need rights, and `reason` says where they are declared. */
  readonly isDelegated?: true;
}

/**
 * - `change` and `read`: the dispatcher records each request that succeeds.
 * - `effects`: what the operation really changes is recorded, by the client's broker or with `noteChange`. A repeat may leave no entry.
 * - `none`: ordinary traffic and descriptions. Refusals are always recorded.
 */
export type Audit = 'change' | 'read' | 'effects' | 'none';

/** A protocol with permissions of its own, as AMQP has, gives their form as `Check` and `Item`. */
export interface Declaration<Call, Check = Needs<Call>, Item = Needs<never>> {
  /** Checked before the operation runs. */
  readonly needs: Check | Nothing;
  /** Checks that the handler passes to `requireNeeds`, for items that are answered one by one or are found only while it runs. */
  readonly each?: Readonly<Record<string, Item>>;
  readonly audit: Audit;
  /** What the audit entry names in place of the channels in `needs`. With undefined, there is no entry. Never return a secret. */
  readonly detail?: (call: Call) => string | undefined;
}

/** A protocol's table. With its operations as `Name`, a missing declaration does not compile. */
export type Declarations<Name extends string, Call> = Readonly<Record<Name, Declaration<Call>>>;

export function need(right: Right, kind: ResourceKind, channel: string): Need {
  return { right, kind, channel: channel as ChannelName };
}

export function nothing(reason: string): Nothing {
  return { reason };
}

/** For an operation that only runs others, whose declarations then apply. */
export function through(operations: string): Nothing {
  return { reason: `It runs ${operations}`, isDelegated: true };
}

/** For an operation whose rights are all in `each`. */
export const ITEM_BY_ITEM: Nothing = { reason: 'It checks each item', isDelegated: true };

export const FILTERED: Nothing = nothing('It leaves out what the client has no right to');

const NO_NEEDS: readonly Need[] = [];

/** Throws AccessDenied, or returns what was needed. */
export function requireNeeds<Subject>(
  client: Authority,
  needs: Needs<Subject> | Nothing,
  subject: Subject,
): readonly Need[] {
  if (!client.isChecked || typeof needs !== 'function') return NO_NEEDS;
  const needed = needs(subject, client).filter((one) => one !== undefined && one !== false);
  for (const { right, kind, channel } of needed) {
    if (right === 'any') client.requireSight(kind, channel);
    else client.require(kind, right, channel);
  }
  return needed;
}

/** Like `requireNeeds`, but a missing right is no refusal. */
export function meetsNeeds<Subject>(client: Client, needs: Needs<Subject>, subject: Subject): boolean {
  const isMet = ({ right, kind, channel }: Need): boolean =>
    right === 'any' ? client.sees(kind, channel) : client.may({ kind, access: right, channel });
  return (
    !client.isChecked ||
    needs(subject, client).every((one) => one === undefined || one === false || isMet(one))
  );
}

/** Throws AccessDenied. For an audited operation, it returns the function that the dispatcher calls when the operation has succeeded. */
export function authorize<Call>(
  client: Authority,
  operation: string,
  { needs, audit, detail }: Declaration<Call>,
  call: Call,
): (() => void) | undefined {
  if (!client.isChecked) return undefined;
  const needed = checkAs(operation, () => requireNeeds(client, needs, call));
  if (audit !== 'change' && audit !== 'read') return undefined;
  const text = detail ? detail(call) : [...new Set(needed.map(({ channel }) => channel))].join(' ');
  if (text === undefined) return undefined;
  return audit === 'read' ? () => client.noteRead(operation, text) : () => client.noteChange(operation, text);
}
