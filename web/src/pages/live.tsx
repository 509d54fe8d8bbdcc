import { LiveWatch } from '../messages/watch.tsx';
import { PageHeader } from '../ui/layout.tsx';

export function LivePage({ channel = '*' }: { readonly channel: string | undefined }) {
  return (
    <>
      <PageHeader
        title="Live messages"
        about="Watch any queue, topic, exchange, bus or log without consuming from it."
      />
      <LiveWatch channel={channel} />
    </>
  );
}
