import type { ByteWriter } from '../../base/bytes.ts';
import type { MessageContent } from './observer.ts';

export type ContentDecoder = (encoded: Uint8Array) => MessageContent;

/** Content that an observer can keep as bytes, and decode when somebody asks for it. Most traced messages are never looked at. */
export abstract class LazyContent implements MessageContent {
  /** The trace store notes here which of its events has the bytes, so that the message's further events can share them. */
  keptAt = -1;
  #content: MessageContent | undefined;

  /** Roughly the number of bytes that `encode` writes. */
  abstract readonly size: number;
  /** Decodes what `encode` has written. Many messages share the decoder, so the decoder must not refer to this message. */
  abstract readonly decoder: ContentDecoder;
  /** Appends the bytes that `decoder` reads. */
  abstract encode(writer: ByteWriter): void;
  protected abstract read(): MessageContent;

  get body(): MessageContent['body'] {
    return this.#decoded().body;
  }

  get attributes(): MessageContent['attributes'] {
    return this.#decoded().attributes;
  }

  get readProperties(): MessageContent['readProperties'] {
    return this.#decoded().readProperties;
  }

  get details(): MessageContent['details'] {
    return this.#decoded().details;
  }

  get stored(): MessageContent['stored'] {
    return this.#decoded().stored;
  }

  #decoded(): MessageContent {
    return (this.#content ??= this.read());
  }
}
