import { Socket } from 'node:net';
import { expect, it } from 'vitest';
import { channelName } from '../../../core/channel-name.ts';
import type { WindowRelease, WindowSettleRequest } from '../../../core/window-types.ts';
import { ShareSessions } from './sessions.ts';

it("does not count an earlier session's unanswered fetch when the member's next session ends", async () => {
  const releases: WindowRelease[] = [];
  const settle = async ({ settlements }: WindowSettleRequest) => releases.push(settlements as WindowRelease);
  const sessions = new ShareSessions({ batches: { settle } } as never, 'node');
  const open = () => {
    const connection = { signal: new AbortController().signal, socket: new Socket() };
    const session = sessions.open({ groupId: 'g', memberId: 'm' }, connection as never);
    sessions.update(session, [{ topicId: 't', partitions: [0] }], []);
    for (const place of session.partitions.values()) place.log = channelName('log');
    return session;
  };
  const first = open();
  // Its leader may lease records for this fetch only after the first release.
  const fetch = sessions.beginFetch(first);
  await sessions.close(first);
  await sessions.close(open());
  sessions.endFetch(first, fetch);
  await sessions.close(open());
  const unsent = [{ fetch, end: { cause: 'unsent' } }];
  expect(releases.map(({ fetches }) => fetches)).toEqual([unsent, unsent, []]);
});
