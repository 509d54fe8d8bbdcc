import type { SendOptions } from '../../queue-types.ts';
import { amended, FORMS, type Form } from './forms.ts';

/** The options of a send that remain when its form has been chosen. */
export type SendDetails = Omit<SendOptions, 'createMissing' | 'isMove' | 'isShared' | 'quotas'>;

/**
 * Translates the released options of `Broker.send` into a form. The options that `SendDetails` omits are read nowhere else
 * in the core.
 */
export function formOfSend(options: SendOptions): Form {
  const hasAcks = (options.acks?.length ?? 0) > 0;
  const isMove = options.isMove ?? hasAcks;
  let form = baseFormOf(options, hasAcks, isMove);
  if (hasAcks && !isMove) form = amended(form, 'with-acks');
  if (options.createMissing === true) form = amended(form, 'create-missing');
  if (options.allOrNothing === true && options.transfer === undefined) form = amended(form, 'all-or-nothing');
  if (options.isShared === true) form = amended(form, isMove ? 'shared-move' : 'shared');
  if (options.quotas === 'pass') return amended(form, 'quota-checked');
  if (options.quotas === 'each')
    return amended(form, isMove || hasAcks ? 'quota-per-moved-message' : 'quota-per-message');
  return form;
}

function baseFormOf(options: SendOptions, hasAcks: boolean, isMove: boolean): Form {
  if (options.transfer !== undefined) return isMove ? FORMS['queue-transfer'] : FORMS['log-transfer'];
  if (options.isMove === true) return hasAcks ? FORMS['waiting-move'] : FORMS.shovel;
  return isMove ? FORMS['send-with-acks'] : FORMS.send;
}
