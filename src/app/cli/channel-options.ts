import type { SendOption } from '../../connectors/kit/presentation.ts';

/** What the descriptors say about the resource that a channel name would stand for. */
interface ChannelOptions {
  readonly isQueue: boolean;
  /** The optional fields that its messages can have. */
  readonly fields: readonly SendOption['field'][];
}

/** Loads the descriptors, so a plain send does not call it. Undefined: the name has no protocol's prefix. */
export async function channelOptionsOf(channel: string): Promise<ChannelOptions | undefined> {
  const { CHANNELS, DESCRIPTORS } = await import('../serving/connectors.ts');
  const kind = CHANNELS.find(({ prefix }) => channel.startsWith(prefix))?.kind;
  const found = DESCRIPTORS.flatMap(({ protocols }) => protocols.flatMap(({ kinds }) => kinds)).find(
    (one) => one.kind === kind,
  );
  if (found === undefined || !('sendOptions' in found)) return undefined;
  const fields = found.sendOptions
    .filter(({ withSuffix = '' }) => channel.endsWith(withSuffix))
    .filter(({ withoutSuffix }) => withoutSuffix === undefined || !channel.endsWith(withoutSuffix))
    .map(({ field }) => field);
  return { isQueue: found.list === 'queues', fields };
}
