import type { ReaderQuery } from '../../connectors/kit/resources/partitions.js';
import type { ResourceCollection } from '../../connectors/kit/resources/resources.js';
import type { ResourceRequest } from './types.js';
import { protocolOf } from './view.js';

/** The readers of a collection that the answer to a request depends on. Undefined if there are none. */
export function wantedReaders(
  request: ResourceRequest,
  { kind, description }: ResourceCollection,
): ReaderQuery | undefined {
  if (request.do === 'topology') return {};
  if (request.do === 'list') {
    const { query } = request;
    const isShown =
      query.protocol?.includes(protocolOf(kind)) !== false &&
      query.kind?.some((one) => one === kind || description.linksTo.includes(one)) !== false &&
      query.role?.some((role) => role === 'reader' || role === 'topic') !== false;
    return { isForCount: !isShown };
  }
  if (!('key' in request)) return undefined;
  const { key } = request;
  if (key.kind === kind) return { id: key.id };
  const hasDetail = request.do === 'get' || request.do === 'update';
  return hasDetail && description.linksTo.includes(key.kind) ? { source: key.id } : undefined;
}
