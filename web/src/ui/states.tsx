import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Loaded } from '../lib/use-api.ts';
import { Icon, type IconName } from './icon.tsx';

export function Alert({
  tone = 'warning',
  children,
}: {
  readonly tone?: 'warning' | 'error';
  readonly children: ComponentChildren;
}) {
  return (
    <div class={`alert ${tone}`} role={tone === 'error' ? 'alert' : undefined}>
      <Icon name="warning" />
      <div>{children}</div>
    </div>
  );
}

export function Failure({ error }: { readonly error: unknown }) {
  if (error === undefined) return null;
  return <Alert tone="error">{error instanceof Error ? error.message : 'The request failed.'}</Alert>;
}

export function Loading() {
  return (
    <div class="loading" role="status" aria-label="Loading">
      <span />
      <span />
      <span />
    </div>
  );
}

/** Shows the data once it is there, below the error of the last request if that failed. */
export function Await<T>({
  of,
  children,
}: {
  readonly of: Loaded<T>;
  readonly children: (data: T) => ComponentChildren;
}) {
  return (
    <>
      <Failure error={of.error} />
      {of.data === undefined ? of.error === undefined && <Loading /> : children(of.data)}
    </>
  );
}

export function Empty(props: {
  readonly icon: IconName;
  readonly title: string;
  readonly children?: ComponentChildren;
}) {
  return (
    <div class="empty">
      <Icon name={props.icon} />
      <h2>{props.title}</h2>
      {props.children}
    </div>
  );
}

const NOTICE_MS = 12_000;
let showNotice: ((content: ComponentChildren) => void) | undefined;

/** Reports the result of an action at the bottom of the window. */
export function notify(content: ComponentChildren): void {
  showNotice?.(content);
}

export function Notices() {
  const [notice, setNotice] = useState<{ readonly content: ComponentChildren }>();
  showNotice = (content) => setNotice({ content });
  useEffect(() => {
    const timer = setTimeout(() => setNotice(undefined), NOTICE_MS);
    return () => clearTimeout(timer);
  }, [notice]);
  return (
    <div role="status">
      {notice && (
        <div class="notice">
          <p>{notice.content}</p>
          <button class="plain" aria-label="Dismiss" onClick={() => setNotice(undefined)}>
            <Icon name="close" />
          </button>
        </div>
      )}
    </div>
  );
}
