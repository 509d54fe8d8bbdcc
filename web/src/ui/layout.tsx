import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import { typeOf } from '../lib/format.ts';
import { colorStyle, type ProtocolKey } from '../lib/protocols.ts';

export function PageHeader(props: {
  readonly title: string;
  readonly above?: ComponentChildren;
  readonly about?: ComponentChildren;
  /** The page's actions. */
  readonly children?: ComponentChildren;
}) {
  useEffect(() => {
    document.title = `${props.title} · Polymq`;
  }, [props.title]);
  return (
    <div class="page-header">
      <div>
        {props.above !== undefined && <div class="breadcrumb">{props.above}</div>}
        <h1>{props.title}</h1>
        {props.about !== undefined && <p class="muted">{props.about}</p>}
      </div>
      <div class="row">{props.children}</div>
    </div>
  );
}

export function Card(props: {
  readonly title?: string;
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}) {
  return (
    <section class="card">
      {props.title !== undefined && (
        <div class="card-header">
          <h2>{props.title}</h2>
          {props.aside}
        </div>
      )}
      {props.children}
    </section>
  );
}

type Entries = readonly (readonly [name: ComponentChildren, value: ComponentChildren])[];

/** Names and values, one pair to a row, or as large figures. Empty values are left out. */
export function Facts({
  entries,
  look = 'facts',
}: {
  readonly entries: Entries;
  readonly look?: 'facts' | 'figures';
}) {
  return (
    <dl class={look}>
      {entries
        .filter(([, value]) => value !== undefined && value !== '')
        .map(([name, value], index) => (
          <div key={index}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}

interface Tab {
  readonly title: string;
  readonly href: string;
  readonly isCurrent: boolean;
  readonly badge?: string | undefined;
}

/** Links that switch between the views of a page. */
export function Tabs(props: {
  readonly label: string;
  readonly tabs: readonly Tab[];
  readonly look?: 'tabs' | 'segments';
}) {
  return (
    <nav class={props.look ?? 'tabs'} aria-label={props.label}>
      {props.tabs.map(({ title, href, isCurrent, badge }) => (
        <a key={title} href={href} aria-current={isCurrent ? 'true' : undefined}>
          {title} {badge !== undefined && <span class="badge">{badge}</span>}
        </a>
      ))}
    </nav>
  );
}

/** A resource's type with its protocol's colour. */
export function TypeMark({ of }: { readonly of: { readonly kind: string; readonly type: string } }) {
  return <Mark of={{ kind: of.kind }}>{typeOf(of)}</Mark>;
}

/** Puts a protocol's colour before a text. */
export function Mark({ of, children }: { readonly of: ProtocolKey; readonly children: ComponentChildren }) {
  return (
    <span class="mark" style={colorStyle(of)}>
      {children}
    </span>
  );
}
