import type { StoredData } from '../kit/descriptor.ts';
import { ON_CONTROLLER, type ChannelTarget } from '../../core/ports/placement.ts';
import type { AwsConfig } from './config/config.ts';
import { HANDSHAKE_CHANNEL, SNS_PREFIX } from './shared/names.ts';
import { awsResources } from './resources.ts';
import { sqsNeutralView } from './sqs/messages/message-tags.ts';
import type { ChannelName } from '../../core/channel-name.ts';

export const stored: StoredData<{ readonly connectors: { readonly aws: AwsConfig } }> = {
  translators: { aws: sqsNeutralView },
  resources: ({ registry }, { connectors }) => awsResources(registry, connectors.aws),
  placement: () => (_kind, channel) => placeOf(channel),
};

/** Matches a FIFO topic's archive and the progress queues of its replays, and captures its ledger. */
const BESIDE_LEDGER = /^(.+\.fifo)\.(?:archive$|r\.)/;

function placeOf(channel: ChannelName): ChannelTarget | undefined {
  if (channel === HANDSHAKE_CHANNEL) return ON_CONTROLLER;
  const ledger = channel.startsWith(SNS_PREFIX) ? BESIDE_LEDGER.exec(channel)?.[1] : undefined;
  return ledger === undefined ? undefined : { queue: ledger as ChannelName };
}
