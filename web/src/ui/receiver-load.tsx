import type { Receiver } from '../api/gen/responses.ts';
import { count } from '../lib/format.ts';

/** A consumer's unacknowledged messages and its prefetch, with a badge when it takes no more. */
export function ReceiverLoad({ of: { prefetch, unacknowledged, paused } }: { readonly of: Receiver }) {
  const limit = prefetch === 0 ? 'no prefetch limit' : `prefetch ${count(prefetch)}`;
  const isFull = prefetch !== undefined && prefetch > 0 && unacknowledged >= prefetch;
  return (
    <span>
      {count(unacknowledged)} unacknowledged · {prefetch === undefined ? 'polls' : limit}{' '}
      {paused === undefined ? (
        isFull && <span class="badge warning">at its limit</span>
      ) : (
        <>
          <span class="badge warning">paused</span> {paused}
        </>
      )}
    </span>
  );
}
