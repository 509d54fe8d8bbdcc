import type { ChannelAddress } from '../../kit/resources/addresses.js';
import type { Projects } from './projects.js';

const PATH = /^(?:\/\/pubsub\.googleapis\.com\/)?projects\/([^/]+)\/(topics|subscriptions)\/([^/]+)$/;

/** Reads the full name of a topic or a subscription. */
export function readAddress(projects: Projects, text: string): ChannelAddress | undefined {
  const [, project = '', collection, id = ''] = PATH.exec(text) ?? [];
  if (collection !== 'topics' && collection !== 'subscriptions') return undefined;
  const prefix = collection === 'topics' ? 'gcp.' : 'gcp.sub.';
  return { channel: prefix + projects.keyIn(project, collection, id) };
}
