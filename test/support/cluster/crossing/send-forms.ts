// Every form of a send that crosses nodes, with the options that stand for it in the previous release.
import type { RemoteSend } from '../../../../src/cluster/remote/send-codec.ts';
import { channel, MESSAGE, REPORT, TOKEN } from './values.ts';

const acks = [TOKEN];
const positions = [{ channel, durable: 'd', first: 1, last: 2 }];
const mayDrop = [channel];
const BATCH = { createMissing: true, allOrNothing: true, together: true, append: [MESSAGE] };

export const SEND_FORMS: Record<RemoteSend['form'], { readonly options: object; readonly released: object }> =
  {
    send: { options: BATCH, released: BATCH },
    'independent-sends': { options: {}, released: { quotas: 'each' } },
    'checked-send': { options: {}, released: { quotas: 'pass' } },
    'leaving-send': { options: {}, released: { isMove: true, quotas: 'pass' } },
    shovel: { options: {}, released: { isMove: true } },
    move: { options: { acks }, released: { acks, needsValidAcks: true } },
    due: { options: { acks }, released: { acks, needsValidAcks: true, quotas: 'pass' } },
    transaction: {
      options: { acks, allOrNothing: true },
      released: { acks, needsValidAcks: true, quotas: 'pass', allOrNothing: true },
    },
    'queue-transfer': {
      options: { acks: [{ ...TOKEN, report: REPORT }], mayDrop },
      released: { acks, transfer: { positions: [], reports: [REPORT], mayDrop } },
    },
    'log-transfer': {
      options: { positions, mayDrop },
      released: { transfer: { positions, reports: [], mayDrop } },
    },
  };
