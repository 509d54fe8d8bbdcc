import type { Client } from './gatekeeper.ts';

type Checks = 'may' | 'require' | 'sees' | 'requireSight' | 'reaches';
type Notes = 'noteChange' | 'noteRead' | 'noteRefusal';

/** Passes every check, and nothing that it does is audited. It is `BROKER_ITSELF` or `WITHOUT_RULES`. */
export interface Unchecked extends Pick<Client, Checks | Notes> {
  readonly isChecked: false;
  readonly isIsolated: false;
  readonly clientId: undefined;
  readonly principal: undefined;
  readonly origin: undefined;
  /** Its work uses the broker that the caller already has. */
  readonly broker: undefined;
  withoutChangeNotes(): Unchecked;
}

/** Whose rights apply to an action. It is never undefined, so a missing client cannot pass for one that may do everything. */
export type Authority = Client | Unchecked;

export function isIdentified(authority: Authority): authority is Client {
  return authority.principal !== undefined;
}

const allowed = (): boolean => true;
const nothing = (): void => undefined;

/** The caller when no access rule applies: the broker has none, or an earlier step of the same call has checked them. */
export const WITHOUT_RULES: Unchecked = {
  isChecked: false,
  isIsolated: false,
  clientId: undefined,
  principal: undefined,
  origin: undefined,
  broker: undefined,
  may: allowed,
  sees: allowed,
  reaches: allowed,
  require: nothing,
  requireSight: nothing,
  noteChange: nothing,
  noteRead: nothing,
  noteRefusal: nothing,
  withoutChangeNotes() {
    return this;
  },
};
