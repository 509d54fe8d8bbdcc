import { REPLY_NAMES, type ReplyError } from '../wire/reply.ts';
import type { Output } from './output.ts';
import { VERSIONS } from './wire/frame.ts';

/**
 * A frame that is answered with ERROR. As in RabbitMQ, the connection stays open after a mistake in a frame's headers, and closes after
 * an error of the AMQP model, which is a `ReplyError`.
 */
export class StompError extends Error {
  /** The `message` header. The error's own message is the frame's body. */
  readonly title: string;
  readonly isFatal: boolean;

  constructor(title: string, detail: string, isFatal = false) {
    super(detail);
    this.title = title;
    this.isFatal = isFatal;
  }

  static of({ code, replyText }: ReplyError): StompError {
    return new StompError(REPLY_NAMES[code].toLowerCase(), replyText, true);
  }

  writeTo(output: Output, more: Readonly<Record<string, string | undefined>> = {}): void {
    const headers = { message: this.title, 'content-type': 'text/plain', version: VERSIONS.join(), ...more };
    output.reply('ERROR', headers, Buffer.from(this.message));
  }
}

/** A header that cannot be translated. It is fatal, so that a sender that asks for no receipts does not go on losing messages. */
export function invalidHeader(name: string, expected: string): StompError {
  return new StompError('Invalid header', `The header '${name.slice(0, 100)}' must ${expected}.\n`, true);
}
