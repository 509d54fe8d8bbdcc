import type { ByteWriter } from '../../base/bytes.js';
import type { MessageContent } from './observer.js';

export type ContentDecoder = (encoded: Uint8Array) => MessageContent;

/** Content that an observer can keep as bytes, and decode when somebody asks for it. Most traced messages are never looked at. */
export abstract class LazyContent implements MessageContent {
  #content: MessageContent | undefined;

  /** Roughly the number of bytes that `encode` gives. */
  abstract readonly size: number;
  /** Many messages share it, so it must not refer to this one. */
  abstract readonly decoder: ContentDecoder;
  /** The caller must copy the result. `scratch` is empty, and may be used for it. */
  abstract encode(scratch: ByteWriter): Uint8Array;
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
