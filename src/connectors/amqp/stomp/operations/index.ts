import type { StompSession } from '../session.ts';
import type { Frame } from '../wire/frame.ts';
import { abort } from './abort.ts';
import { ack } from './ack.ts';
import { begin } from './begin.ts';
import { commit } from './commit.ts';
import { disconnect } from './disconnect.ts';
import { nack } from './nack.ts';
import { send } from './send.ts';
import { subscribe } from './subscribe.ts';
import { unsubscribe } from './unsubscribe.ts';
import type { STOMP_RIGHTS } from '../rights.ts';

type Operation = (session: StompSession, frame: Frame) => Promise<void> | void;

export const OPERATIONS: ReadonlyMap<string, Operation> = new Map<keyof typeof STOMP_RIGHTS, Operation>([
  ['SEND', send],
  ['SUBSCRIBE', subscribe],
  ['UNSUBSCRIBE', unsubscribe],
  ['ACK', ack],
  ['NACK', nack],
  ['BEGIN', begin],
  ['COMMIT', commit],
  ['ABORT', abort],
  ['DISCONNECT', disconnect],
]);
