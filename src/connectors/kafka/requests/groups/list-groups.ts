import type { Handler } from '../../session/handler.ts';
import { groupChannelOf } from '../../session/rights.ts';
import { groupFailureOf } from './group-call.ts';

export const listGroups: Handler<'ListGroups'> = {
  versions: [0, 5],
  async handle({ statesFilter, typesFilter }, call) {
    const [hasState, hasType] = [filterOf(statesFilter), filterOf(typesFilter)];
    try {
      const all = await call.shared.groups.list(undefined);
      const isOwn = call.shared.brokers.listFilterOf(call.connection);
      const groups = all
        .filter(
          ({ groupId, state, type }) =>
            isOwn(groupId) &&
            hasState(state) &&
            hasType(type) &&
            call.client.sees('log', groupChannelOf(groupId)),
        )
        .map(({ groupId, protocolType, state, type }) => ({
          groupId,
          protocolType,
          groupState: state,
          groupType: type,
        }));
      return { groups };
    } catch (caught) {
      return groupFailureOf(caught, call);
    }
  },
};

/** An empty filter lets everything pass. */
function filterOf(names: readonly string[]): (name: string) => boolean {
  const wanted = new Set(names.map((name) => name.trim().toLowerCase()));
  return (name) => wanted.size === 0 || wanted.has(name.toLowerCase());
}
