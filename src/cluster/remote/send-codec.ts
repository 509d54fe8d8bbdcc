// A send between nodes. Its form has no name on the wire, but is a combination of the flags that every release reads.
import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { OutgoingMessage } from '../../core/message.ts';
import type { SettleReport } from '../../core/queue-types.ts';
import {
  isTransfer,
  type AdmittedFanOut,
  type PositionMove,
  type SendOptions,
  type SharedBatch,
} from '../../core/send-types.ts';
import { readMessages, writeMessages } from './outgoing-codec.ts';
import { readProvenance, writeProvenance } from './provenance-codec.ts';
import { readTokens, writeTokens } from './request-codec.ts';
import { readValue, writeValue, type NamesIn, type NamesOut } from './values.ts';

const CREATE_MISSING = 1;
const ALL_OR_NOTHING = 2;
const TOGETHER = 4;
const ACKS = 8;
const APPEND = 16;
const PASSES_ALARM = 32;
const QUOTA_PER_MESSAGE = 64;
const PASSES_QUOTA = 128;
/** A prefix byte that makes the leader check the acks. No form has this combination of flags. */
const VALID_ACKS_PREFIX = QUOTA_PER_MESSAGE | PASSES_QUOTA;
/** A prefix byte that stands for `early`, and precedes `VALID_ACKS_PREFIX`. It is sent only with a numbered call. */
const EARLY_PREFIX = VALID_ACKS_PREFIX | 1;

/** The sends that a node may ask of another. */
export type RemoteSend = Exclude<SendOptions, SharedBatch>;

const FLAGS_OF_FORM = {
  send: 0,
  'independent-sends': QUOTA_PER_MESSAGE,
  'checked-send': PASSES_QUOTA,
  'leaving-send': PASSES_ALARM | PASSES_QUOTA,
  shovel: PASSES_ALARM,
  move: ACKS,
  due: ACKS | PASSES_QUOTA,
  'delay-ended': ACKS | PASSES_QUOTA,
  transaction: ACKS | PASSES_QUOTA,
  'queue-transfer': ACKS,
  'log-transfer': 0,
} as const satisfies Record<RemoteSend['form'], number>;

/** What follows the messages of a transfer. */
interface TransferTail {
  readonly positions: readonly PositionMove[];
  /** What each ack means, at the same index. */
  readonly reports: readonly (SettleReport | undefined)[];
  readonly mayDrop?: readonly ChannelName[];
}

export function writeSend(
  w: ByteWriter,
  names: NamesOut,
  messages: readonly OutgoingMessage[],
  options: RemoteSend,
): void {
  const { acks, append, partOf } = options;
  const tail: TransferTail | undefined = isTransfer(options)
    ? {
        positions: options.positions ?? [],
        reports: acks?.map(({ report }) => report) ?? [],
        mayDrop: options.mayDrop,
      }
    : undefined;
  const isFollowed = tail !== undefined || partOf !== undefined;
  writeMessages(w, names, messages);
  if (options.early === true && options.call !== undefined) w.u8(EARLY_PREFIX);
  if (acks !== undefined && tail === undefined) w.u8(VALID_ACKS_PREFIX);
  w.u8(
    FLAGS_OF_FORM[options.form] |
      (options.createMissing === true ? CREATE_MISSING : 0) |
      (options.allOrNothing === true ? ALL_OR_NOTHING : 0) |
      (options.together === true ? TOGETHER : 0) |
      (append === undefined ? 0 : APPEND),
  );
  if (acks !== undefined) writeTokens(w, names, acks);
  if (append !== undefined) writeMessages(w, names, append);
  writeProvenance(w, append === undefined ? messages : [...messages, ...append], isFollowed);
  if (isFollowed) writeValue(w, tail);
  if (partOf !== undefined) w.u8(partOf.hasRoom ? 1 : 0);
}

/** Reads the options that follow `messages`, and adds their provenance to them. */
export function readSendOptions(
  r: ByteReader,
  names: NamesIn,
  messages: readonly OutgoingMessage[],
): RemoteSend {
  let flags = r.u8();
  const early = flags === EARLY_PREFIX;
  if (early) flags = r.u8();
  if (flags === VALID_ACKS_PREFIX) flags = r.u8();
  const acks = (flags & ACKS) === 0 ? NONE : readTokens(r, names);
  const append = (flags & APPEND) === 0 ? undefined : readMessages(r, names);
  readProvenance(r, append === undefined ? messages : [...messages, ...append]);
  const tail = r.done ? undefined : (readValue(r) as TransferTail | undefined);
  const partOf = r.done ? undefined : ({ hasRoom: r.u8() === 1 } as AdmittedFanOut);
  const batch = {
    createMissing: (flags & CREATE_MISSING) !== 0,
    allOrNothing: (flags & ALL_OR_NOTHING) !== 0,
    together: (flags & TOGETHER) !== 0,
    append,
    partOf,
  };
  if (tail !== undefined) {
    const { positions, reports, mayDrop = [] } = tail;
    if (acks.length === 0) return { ...batch, form: 'log-transfer', positions, mayDrop };
    const reported = acks.map((ack, i) => ({ ...ack, report: reports[i] }));
    return { ...batch, form: 'queue-transfer', acks: reported, mayDrop };
  }
  const passesQuota = (flags & PASSES_QUOTA) !== 0;
  if (acks.length > 0) {
    if (passesQuota && batch.allOrNothing) return { ...batch, form: 'transaction', acks, allOrNothing: true };
    return { ...batch, form: passesQuota ? 'due' : 'move', acks, onlyAsLeader: false };
  }
  if ((flags & PASSES_ALARM) !== 0) return { ...batch, form: passesQuota ? 'leaving-send' : 'shovel', early };
  if (passesQuota) return { ...batch, form: 'checked-send', early };
  return { ...batch, form: (flags & QUOTA_PER_MESSAGE) === 0 ? 'send' : 'independent-sends', early };
}

const NONE = [] as const;
