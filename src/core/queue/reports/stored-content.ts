import type { ByteWriter } from '../../../base/bytes.ts';
import { encodeMessage, MessageView, type Translators } from '../../message-codec.ts';
import type { OutgoingMessage, StoredMessage } from '../../message.ts';
import { LazyContent, type ContentDecoder } from '../../ports/lazy-content.ts';
import type { MessageContent, ProtocolView } from '../../ports/observer.ts';

/** A message that is being sent. */
type Outgoing = StoredMessage & { readonly message: OutgoingMessage };

/** A message that was encoded with its minted id as a text. */
class WithMintedId extends MessageView {
  override get hasOwnId(): boolean {
    return false;
  }
}

type Decoders = Readonly<Record<'asStored' | 'withMintedId', ContentDecoder>>;

const decoders = new WeakMap<Translators, Map<ProtocolView, Decoders>>();

function decodersOf(translators: Translators, view: ProtocolView): Decoders {
  const known = decoders.get(translators)?.get(view);
  if (known !== undefined) return known;
  const made: Decoders = {
    asStored: (bytes) => view.contentOf(new MessageView(bytes, translators)),
    withMintedId: (bytes) => view.contentOf(new WithMintedId(bytes, translators)),
  };
  decoders.set(translators, new Map(decoders.get(translators)).set(view, made));
  return made;
}

/** A message of a queue or log, as the clients of a view see it. */
export class StoredContent extends LazyContent {
  readonly #translators: Translators;
  readonly #view: ProtocolView;
  readonly #message: MessageView | Outgoing;

  constructor(translators: Translators, view: ProtocolView, message: MessageView | Outgoing) {
    super();
    this.#translators = translators;
    this.#view = view;
    this.#message = message;
  }

  get size(): number {
    const message = this.#message;
    return (message instanceof MessageView ? message.payload : message.body).length;
  }

  get decoder(): ContentDecoder {
    const { asStored, withMintedId } = decodersOf(this.#translators, this.#view);
    return this.#message instanceof MessageView || this.#message.hasOwnId ? asStored : withMintedId;
  }

  encode(writer: ByteWriter): void {
    if (this.#message instanceof MessageView) {
      writer.bytes(this.#message.payload);
      return;
    }
    const { id, message } = this.#message;
    const { channel, body, clientId, metadata, tags, policy, priority, origin } = message;
    encodeMessage(writer, { channel, body, id, clientId, metadata, tags, policy, priority, origin }, 0, 0);
  }

  protected read(): MessageContent {
    return this.#view.contentOf(this.#message);
  }
}

export function storedContentOf(
  translators: Translators,
  view: ProtocolView,
  message: StoredMessage,
): MessageContent {
  return message instanceof MessageView
    ? new StoredContent(translators, view, message)
    : view.contentOf(message);
}
