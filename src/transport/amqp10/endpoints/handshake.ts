import { LOGIN_FRAME_BYTES } from '../../net/credentials.ts';
import { isOutage } from '../../../core/errors.ts';
import type { Sasl } from '../dialect.ts';
import {
  AMQP_HEADER,
  FRAME_TYPES,
  framingError,
  SASL_HEADER,
  type Frame,
  type FrameReader,
} from '../frames/frame-reader.ts';
import type { Output } from '../frames/output.ts';
import { performative, symbolsValue } from '../frames/performatives.ts';
import { CODES, Composite } from '../types/composite.ts';
import { decodeValue } from '../types/decoder.ts';
import { AmqpError, CONDITIONS } from '../types/errors.ts';
import { as, NULL, of, type Value } from '../types/value.ts';

const SASL_CODES = { ok: 0, auth: 1, system: 2 } as const;
const EMPTY = Buffer.alloc(0);

/** The protocol headers and SASL (sections 2.2 and 5.3). If a step throws, the connection must end after what has been written. */
export class Handshake {
  readonly #sasl: Sasl;
  readonly #output: Output;
  #expects: 'header' | 'init' | 'response' | 'header-after-sasl' | 'nothing' = 'header';

  constructor(sasl: Sasl, output: Output) {
    this.#sasl = sasl;
    this.#output = output;
  }

  /** Whether both sides have sent the header of AMQP itself. */
  get isDone(): boolean {
    return this.#expects === 'nothing';
  }

  /** Takes one header or frame. False: it has not arrived. After a promise, nothing may be read until that resolves. */
  step(reader: FrameReader, frameBytesMax: number): boolean | Promise<void> {
    if (this.#expects === 'init' || this.#expects === 'response') {
      const frame = reader.frame(Math.max(frameBytesMax, LOGIN_FRAME_BYTES));
      return frame !== undefined && this.#onFrame(frame);
    }
    const header = reader.protocolHeader();
    if (header !== undefined) this.#onHeader(header);
    return header !== undefined;
  }

  /** Our header only ever answers the client's. Some clients stall if it arrives together with the SASL outcome. */
  #onHeader(header: Buffer): void {
    const { mechanisms, isRequired } = this.#sasl;
    const usesSasl = this.#expects === 'header' && (isRequired || header.equals(SASL_HEADER));
    const answer = usesSasl ? SASL_HEADER : AMQP_HEADER;
    this.#output.protocolHeader(answer);
    if (!header.equals(answer)) throw framingError('The protocol header is not supported');
    this.#expects = usesSasl ? 'init' : 'nothing';
    if (usesSasl) this.#send(CODES.saslMechanisms, [symbolsValue(mechanisms)]);
  }

  #onFrame({ type, body }: Frame): true | Promise<void> {
    if (type !== FRAME_TYPES.sasl) throw framingError('Expected a SASL frame');
    const list = new Composite(decodeValue(body), 'SASL frame');
    if (list.code !== (this.#expects === 'init' ? CODES.saslInit : CODES.saslResponse))
      throw framingError(`Expected sasl-${this.#expects}`);
    if (this.#expects === 'response') return this.#authenticate('PLAIN', list.required(0, as.binary));
    const mechanism = list.required(0, as.text);
    const response = list.get(1, as.binary);
    if (mechanism !== 'PLAIN' || response !== undefined)
      return this.#authenticate(mechanism, response ?? EMPTY);
    this.#expects = 'response';
    this.#send(CODES.saslChallenge, [of.binary(EMPTY)]);
    return true;
  }

  async #authenticate(mechanism: string, response: Buffer): Promise<void> {
    try {
      if (!this.#sasl.mechanisms.includes(mechanism) || !(await this.#sasl.authenticate(mechanism, response)))
        throw new AmqpError(CONDITIONS.unauthorizedAccess, 'The SASL login failed');
    } catch (error) {
      // rhea gives up after any failed outcome, even `sys-temp`, but connects again if the connection just ends.
      if (!isOutage(error))
        this.#sendOutcome(error instanceof AmqpError ? SASL_CODES.auth : SASL_CODES.system);
      throw error;
    }
    this.#sendOutcome(SASL_CODES.ok);
    this.#expects = 'header-after-sasl';
  }

  #sendOutcome(code: number): void {
    this.#send(CODES.saslOutcome, [of.ubyte(code), NULL]);
  }

  #send(code: number, fields: readonly Value[]): void {
    this.#output.frame(0, performative(code, fields), FRAME_TYPES.sasl);
  }
}
