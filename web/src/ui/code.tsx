import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { download } from '../lib/download.ts';
import { count } from '../lib/format.ts';
import { jsonTokens } from '../lib/json.ts';
import { Icon } from './icon.tsx';
import { notify } from './states.tsx';

const COPIED_MS = 1_500;
/** A longer text is cut to a preview, because a browser needs about a second to lay out each megabyte. */
const WHOLE_CHARACTERS_MAX = 256 * 1024;
const PREVIEW_CHARACTERS = 4096;

export function CopyButton({ text, what }: { readonly text: string; readonly what: string }) {
  const [isCopied, setCopied] = useState(false);
  const button = useRef<HTMLButtonElement>(null);
  useEffect(() => {
    const timer = setTimeout(() => setCopied(false), COPIED_MS);
    return () => clearTimeout(timer);
  }, [isCopied]);
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      setCopied(true);
    } catch {
      // Browsers offer the clipboard only over HTTPS and on localhost.
      const shown = button.current?.previousElementSibling;
      if (shown) getSelection()?.selectAllChildren(shown);
      notify('The text is selected. Press Ctrl+C or ⌘C to copy it.');
    }
  };
  return (
    <button
      ref={button}
      type="button"
      class="plain"
      aria-label={isCopied ? 'Copied' : `Copy ${what}`}
      onClick={() => void copy()}
    >
      <Icon name={isCopied ? 'check' : 'copy'} />
    </button>
  );
}

export function Copyable({ text, what }: { readonly text: string; readonly what: string }) {
  return (
    <span class="copyable">
      <code>{text}</code>
      <CopyButton text={text} what={what} />
    </span>
  );
}

/** Text as it is, or indented and coloured if it is JSON. */
export function JsonText({ text }: { readonly text: string }) {
  return useMemo(
    () => (
      <pre>
        {jsonTokens(text).map((token) =>
          token.type === undefined ? token.text : <span class={`json-${token.type}`}>{token.text}</span>,
        )}
      </pre>
    ),
    [text],
  );
}

export function CodeBlock({ text, what }: { readonly text: string; readonly what: string }) {
  return (
    <div class="code-block">
      <JsonText text={text} />
      <CopyButton text={text} what={what} />
    </div>
  );
}

/** A value of a message, such as an attribute. A long one is cut. */
export function ShortValue({ text }: { readonly text: string }) {
  if (text.length <= PREVIEW_CHARACTERS) return <code>{text}</code>;
  return (
    <>
      <code>{previewOf(text)}</code> <small>{count(text.length)} characters</small>
      <CopyButton text={text} what="the whole value" />
    </>
  );
}

/** A message body. Of a large one, only the beginning is shown, and the whole can be downloaded. */
export function BodyBlock({
  text,
  isBase64 = false,
  what = 'the body',
}: {
  readonly what?: string;
  readonly text: string;
  readonly isBase64?: boolean;
}) {
  if (text.length <= WHOLE_CHARACTERS_MAX) return <CodeBlock text={text} what={what} />;
  const save = (): void =>
    download(isBase64 ? 'body.bin' : 'body.txt', [isBase64 ? Uint8Array.fromBase64(text) : text]);
  return (
    <>
      <p class="row muted preview-note">
        Only the first {count(PREVIEW_CHARACTERS)} characters are shown.
        <button type="button" class="small" onClick={save}>
          Download {what}
        </button>
      </p>
      <div class="code-block">
        <pre>{previewOf(text)}</pre>
      </div>
    </>
  );
}

function previewOf(text: string): string {
  // The cut must not split a surrogate pair.
  return `${text.slice(0, PREVIEW_CHARACTERS).replace(/\p{Surrogate}$/u, '')}…`;
}
