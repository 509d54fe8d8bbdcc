import { connect } from './connect.ts';
import { disconnect } from './disconnect.ts';
import { pingreq } from './pingreq.ts';
import { puback } from './puback.ts';
import { pubcomp } from './pubcomp.ts';
import { publish } from './publish.ts';
import { pubrec } from './pubrec.ts';
import { pubrel } from './pubrel.ts';
import { subscribe } from './subscribe.ts';
import { unsubscribe } from './unsubscribe.ts';

/** By packet type. An operation that throws ends the connection, with the error's reason code. */
export const OPERATIONS = {
  connect,
  disconnect,
  pingreq,
  puback,
  pubcomp,
  publish,
  pubrec,
  pubrel,
  subscribe,
  unsubscribe,
};
