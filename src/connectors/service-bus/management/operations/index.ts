import type { ManagementOperation } from '../request.ts';
import { addRule } from './add-rule.ts';
import { batchDeleteMessages } from './batch-delete-messages.ts';
import { cancelScheduledMessage } from './cancel-scheduled-message.ts';
import { enumerateRules } from './enumerate-rules.ts';
import { getMessageSessions } from './get-message-sessions.ts';
import { getSessionState } from './get-session-state.ts';
import { peekMessage } from './peek-message.ts';
import { receiveBySequenceNumber } from './receive-by-sequence-number.ts';
import { removeRule } from './remove-rule.ts';
import { renewLock } from './renew-lock.ts';
import { renewSessionLock } from './renew-session-lock.ts';
import { scheduleMessage } from './schedule-message.ts';
import { setSessionState } from './set-session-state.ts';
import { updateDisposition } from './update-disposition.ts';
import type { NODE_RIGHTS } from '../../access/rights.ts';

/** By name, without the prefix `com.microsoft:`. */
export const OPERATIONS: ReadonlyMap<string, ManagementOperation> = new Map<
  keyof typeof NODE_RIGHTS,
  ManagementOperation
>([
  ['add-rule', addRule],
  ['batch-delete-messages', batchDeleteMessages],
  ['cancel-scheduled-message', cancelScheduledMessage],
  ['enumerate-rules', enumerateRules],
  ['get-message-sessions', getMessageSessions],
  ['get-session-state', getSessionState],
  ['peek-message', peekMessage],
  ['receive-by-sequence-number', receiveBySequenceNumber],
  ['remove-rule', removeRule],
  ['renew-lock', renewLock],
  ['renew-session-lock', renewSessionLock],
  ['schedule-message', scheduleMessage],
  ['set-session-state', setSessionState],
  ['update-disposition', updateDisposition],
]);
