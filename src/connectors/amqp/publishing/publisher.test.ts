import { expect, it } from 'vitest';
import { channelName } from '../../../core/channel-name.ts';
import { commitErrorOf } from '../channel/partitioned-commit.ts';
import { Publisher, type PublisherHost } from './publisher.ts';

it.each([
  { refused: [0, 1], outcome: 'was rolled back' },
  { refused: [1], outcome: 'is unknown' },
])(
  'a commit of two acknowledgements $outcome if its leader refuses $refused',
  async ({ refused, outcome }) => {
    const host = { broker: { settle: async () => ({ refused }) }, placement: { isPartitioned: true } };
    const acks = [1, 2].map((sequence) => ({ channel: channelName('jobs'), sequence, attempt: 1 }));
    const error = await new Publisher(host as unknown as PublisherHost)
      .commit({ messages: [], events: [], acks })
      .catch((caught: unknown) => commitErrorOf(caught, true));
    expect(error).toMatchObject({ code: 406, message: expect.stringContaining(outcome) });
  },
);
