import type { Handler } from '../../session/handler.ts';
import { withGroup } from './group-call.ts';

export const deleteGroups: Handler<'DeleteGroups'> = {
  versions: [0, 2],
  async handle({ groupsNames }, call) {
    const results = [];
    for (const groupId of new Set(groupsNames)) {
      const failure = await withGroup(call, groupId, () => call.shared.groups.delete({ groupId }));
      if (failure?.errorCode === undefined) call.client.noteChange('DeleteGroups', groupId);
      results.push({ groupId, errorCode: failure?.errorCode });
    }
    return { results };
  },
};
