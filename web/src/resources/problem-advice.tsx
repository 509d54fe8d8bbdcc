import type { Problem } from '../api/types.js';
import { linkTo } from '../lib/route.js';

const PLACES = {
  'move-message': { title: 'Open its messages', tab: 'messages' },
  'reset-offsets': { title: 'Open its offsets', tab: '' },
};

/** What to do about a problem, with a link to the page where it can be done. The resource's own page gives no `resource`. */
export function ProblemAdvice({
  problem: { advice, action, connection },
  resource,
}: {
  readonly problem: Problem;
  readonly resource: { readonly kind: string; readonly id?: string | undefined } | undefined;
}) {
  if (action === 'close-connection')
    return (
      <>
        {advice} {connection && <a href={linkTo('connections', connection.id)}>Open the connection</a>}
      </>
    );
  return (
    <>
      {advice}{' '}
      {action && resource?.id !== undefined && (
        <a href={linkTo(resource.kind, resource.id, { tab: PLACES[action].tab })}>{PLACES[action].title}</a>
      )}
    </>
  );
}
