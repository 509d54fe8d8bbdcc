import type { Handlers } from '../../session/handler.js';
import { saslAuthenticate } from './sasl-authenticate.js';
import { saslHandshake } from './sasl-handshake.js';

export const SASL_HANDLERS: Handlers = { SaslHandshake: saslHandshake, SaslAuthenticate: saslAuthenticate };
