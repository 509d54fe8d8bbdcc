import { useMemo, useState } from 'preact/hooks';
import type { Message } from '../api/types.ts';
import { download } from '../lib/download.ts';
import { bytes, count, shorten } from '../lib/format.ts';
import { hexDump } from '../lib/hex.ts';
import { linkTo } from '../lib/route.ts';
import { BodyBlock } from '../ui/code.tsx';
import { PairsSection } from './pairs-section.tsx';

const PREVIEW_CHARACTERS = 200;
const HEX_BYTES_MAX = 1024;

type Content = Pick<Message, 'body' | 'bodyEncoding' | 'bytes' | 'decoded'>;

/** The start of a body, decoded if it can be, which opens the whole message. */
export function BodyButton(props: {
  readonly body: string;
  readonly bodyEncoding?: Message['bodyEncoding'];
  readonly decoded?: Message['decoded'];
  readonly open: () => void;
}) {
  const { decoded, open } = props;
  const { body: text = '', bodyEncoding } = decoded?.body === undefined ? props : decoded;
  return (
    <button class="preview" onClick={open}>
      {decoded?.body !== undefined && <span class="badge">{decoded.encodings.at(-1)}</span>}
      {bodyEncoding === 'base64' && <span class="badge">base64</span>}
      <code>{text.trim() === '' ? '(empty)' : shorten(text, PREVIEW_CHARACTERS)}</code>
    </button>
  );
}

/** The decoded body, and below it the body as it is stored. */
export function Body({ message }: { readonly message: Content }) {
  const { decoded, bodyEncoding } = message;
  const isBinary = bodyEncoding === 'base64';
  const [showsOther, setShowsOther] = useState(false);
  const raw = <BodyBlock text={message.body} isBase64={isBinary} />;
  return (
    <>
      {decoded?.key && (
        <section>
          <h3>
            Decoded key <small>{decoded.key.encoding}</small>
          </h3>
          <BodyBlock text={decoded.key.text} what="the decoded key" />
        </section>
      )}
      {decoded && (decoded.body !== undefined || decoded.notes.length > 0) && <Decoded decoded={decoded} />}
      <PairsSection title="Attributes in the envelope" pairs={decoded?.attributes ?? {}} />
      <section>
        <h3>
          {decoded?.body === undefined ? 'Body' : 'Raw body'}{' '}
          <small>
            {bytes(message.bytes)}
            {isBinary && ', binary'}
          </small>
        </h3>
        {isBinary ? <Hex message={message} /> : raw}
        <details class="other-form" onToggle={(event) => setShowsOther(event.currentTarget.open)}>
          <summary>{isBinary ? 'As base64' : 'As hex'}</summary>
          {showsOther && (isBinary ? raw : <Hex message={message} />)}
        </details>
      </section>
    </>
  );
}

function Decoded({ decoded }: { readonly decoded: NonNullable<Content['decoded']> }) {
  const { exactBody: body = decoded.body, bodyEncoding, encodings, notes, truncated } = decoded;
  const isBinary = bodyEncoding === 'base64';
  return (
    <section>
      <h3>
        {body === undefined ? 'Not decoded' : 'Decoded body'}{' '}
        <small>
          {encodings.join(' › ')}
          {isBinary && ', binary, shown as base64'}
          {truncated && ', only the beginning'}
        </small>
      </h3>
      <SchemaNote decoded={decoded} />
      {notes.length > 0 && <p class="muted preview-note">{notes.join(' ')}</p>}
      {body !== undefined && <BodyBlock text={body} isBase64={isBinary} what="the decoded body" />}
    </section>
  );
}

function SchemaNote({
  decoded: { recordType, schema },
}: {
  readonly decoded: NonNullable<Content['decoded']>;
}) {
  if ((recordType ?? schema) === undefined) return null;
  return (
    <p class="muted preview-note">
      {recordType !== undefined && `Type ${recordType}. `}
      {schema && `Schema ${schema.id}`}
      {schema?.versions.map(({ subject, version }, index) => (
        <span key={`${subject} ${version}`}>
          {index === 0 ? ': ' : ', '}
          <a href={linkTo('schemas', subject, { version })}>
            {subject}, version {version}
          </a>
        </span>
      ))}
    </p>
  );
}

function Hex({ message: { body, bodyEncoding, bytes: size } }: { readonly message: Content }) {
  const bytesOf = (text: string) =>
    bodyEncoding === 'base64' ? Uint8Array.fromBase64(text) : new TextEncoder().encode(text);
  const dump = useMemo(
    () => hexDump(bytesOf(body.slice(0, 2 * HEX_BYTES_MAX)).subarray(0, HEX_BYTES_MAX)),
    [body],
  );
  return (
    <>
      <pre class="code-block hex" role="group" aria-label="The raw bytes" tabIndex={0}>
        {dump}
      </pre>
      <p class="row muted">
        {size > HEX_BYTES_MAX && `These are the first ${count(HEX_BYTES_MAX)} bytes.`}
        <button type="button" class="small" onClick={() => download('body.bin', [bytesOf(body)])}>
          Download the raw body
        </button>
      </p>
    </>
  );
}
