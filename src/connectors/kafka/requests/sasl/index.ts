import type { Handlers } from '../../session/handler.ts';
import { saslAuthenticate } from './sasl-authenticate.ts';
import { saslHandshake } from './sasl-handshake.ts';

export const SASL_HANDLERS: Handlers = { SaslHandshake: saslHandshake, SaslAuthenticate: saslAuthenticate };
