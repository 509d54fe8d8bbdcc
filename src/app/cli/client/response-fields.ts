import type * as v from 'valibot';

export * as responses from '../../../ops/api/responses/schemas.ts';

/**
 * The named fields of a response's schema. A command checks only the fields that it uses, so that it keeps working against an
 * older broker when a response gets a new field. A nested object is checked as a whole, so a new field in one must be optional.
 */
export function fieldsOf<Entries extends v.ObjectEntries, Name extends keyof Entries>(
  { entries }: { readonly entries: Entries },
  ...names: readonly Name[]
): Pick<Entries, Name> {
  return Object.fromEntries(names.map((name) => [name, entries[name]])) as Pick<Entries, Name>;
}
