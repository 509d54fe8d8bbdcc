import type { Problem } from '../api/types.js';
import { linkTo } from '../lib/route.js';

const TITLES = { 'move-message': 'Open its messages', 'reset-offsets': 'Open its offsets' };

/** What to do about a problem, with a link to the page where it can be done. The resource's own page gives no `resourceLink`. */
export function ProblemAdvice({
  problem: { advice, action, connection },
  resourceLink,
}: {
  readonly problem: Problem;
  readonly resourceLink: string | undefined;
}) {
  if (action === 'close-connection')
    return (
      <>
        {advice} {connection && <a href={linkTo('connections', connection.id)}>Open the connection</a>}
      </>
    );
  return (
    <>
      {advice} {action && resourceLink !== undefined && <a href={resourceLink}>{TITLES[action]}</a>}
    </>
  );
}
