import { byAccomplice, type Plant } from '../planted.ts';
import type { Step } from './steps.ts';
import { suite } from './suite.ts';

const SEND: Step = { do: 'send', producer: 'plain', to: ['a0'], batches: [[0]] };

const tamper = (step: Step) => byAccomplice((server, options) => suite.open(server, options), [step]);

const FENCED: Pick<Plant<Step>, 'entry' | 'steps'> = {
  entry: 'fenced producer asks for a new epoch',
  steps: [
    { do: 'createTopic', topic: 'a', partitions: 1 },
    SEND,
    { do: 'init', producer: 'tx1a' },
    { do: 'init', producer: 'tx1b' },
    { do: 'send', producer: 'tx1b', to: ['a0'], batches: [[0]] },
    { do: 'init', producer: 'tx1a', isBump: true },
  ],
};

const MEMBER = { share: 'share1', member: 'm1' };
const reset = (back: number): Step => ({ do: 'shareReset', share: 'share1', at: 'a0', back });

const HALF_ACCEPTED: typeof FENCED = {
  entry: 'start offset that is one acknowledgement behind',
  steps: [
    { do: 'createTopic', topic: 'a', partitions: 1 },
    { ...SEND, batches: [[0, 0]] },
    reset(2),
    { do: 'shareJoin', ...MEMBER, topics: ['a'] },
    { do: 'sharePoll', ...MEMBER, from: ['a0'], take: 1 },
    { do: 'shareAck', ...MEMBER, types: ['accept'] },
    { do: 'shareLeave', ...MEMBER },
    { do: 'shareDescribe', share: 'share1' },
  ],
};

export const PLANTS: readonly Plant<Step>[] = [
  { ...FENCED, tamper: tamper({ do: 'deleteRecords', at: 'a0', back: 1 }), finds: ['lost', "'k0'"] },
  { ...FENCED, tamper: tamper(SEND), finds: ['repeated', "'k0'"] },
  { ...HALF_ACCEPTED, tamper: tamper(reset(0)), finds: ['lost', "'k1'"] },
  { ...HALF_ACCEPTED, tamper: tamper(reset(2)), finds: ['repeated', "'k0'"] },
];
