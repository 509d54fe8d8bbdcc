import type { ConsumerConnection } from '../api/gen/responses.ts';
import { linkTo } from '../lib/route.ts';

/** Links to a consumer's connection, by its name and address. */
export function ConnectionLink({ connection }: { readonly connection: ConsumerConnection }) {
  const { id, name, address, library } = connection;
  return (
    <a href={linkTo('connections', id)} title={library}>
      {name === undefined ? address : `${name} (${address})`}
    </a>
  );
}
