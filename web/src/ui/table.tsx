import type { ComponentChildren } from 'preact';
import { count } from '../lib/format.ts';
import { linkWith, setParams } from '../lib/route.ts';

export const PAGE_SIZE = 50;

export interface Column<Row> {
  readonly title: string;
  readonly show: (row: Row) => ComponentChildren;
  /** Replaces the title in the header. */
  readonly header?: ComponentChildren;
  /** `main` takes the free width, or with `narrow` leaves it to the text columns. On a phone, it gets a line of its own and `minor` is hidden. */
  readonly look?: 'main' | 'main narrow' | 'text' | 'number' | 'control' | 'number minor' | 'minor';
  /** The API's name for sorting by this column. */
  readonly sort?: string;
}

interface Sorting {
  readonly sort: string;
  readonly order: string;
}

export function Table<Row>(props: {
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row, index: number) => string;
  readonly sorting?: Sorting;
}) {
  const { label, columns, rows, keyOf, sorting } = props;
  return (
    <table aria-label={label}>
      <thead>
        <tr>
          {columns.map((column) => (
            <Header key={column.title} column={column} sorting={sorting} />
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, index) => (
          <tr key={keyOf(row, index)}>
            {columns.map(({ title, show, look }) => (
              <td key={title} class={look} data-title={title}>
                {show(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Header<Row>({
  column,
  sorting,
}: {
  readonly column: Column<Row>;
  readonly sorting: Sorting | undefined;
}) {
  const { title, header = title, look, sort } = column;
  if (sort === undefined || sorting === undefined) return <th class={look}>{header}</th>;
  const isCurrent = sorting.sort === sort;
  // Names start in ascending order, and figures with the largest.
  const isNextDescending = isCurrent ? sorting.order === 'asc' : sort !== 'name';
  const direction = sorting.order === 'asc' ? 'ascending' : 'descending';
  return (
    <th class={look} aria-sort={isCurrent ? direction : undefined}>
      <a href={linkWith({ sort, order: isNextDescending ? 'desc' : 'asc', page: '' })}>{title}</a>
    </th>
  );
}

/** The offset of the first row of the page in the parameter `page`. */
export function offsetOf(page: string | undefined): number {
  return /^[1-9]\d{0,6}$/.test(page ?? '') ? (Number(page) - 1) * PAGE_SIZE : 0;
}

export function Pager({ offset, total }: { readonly offset: number; readonly total: number }) {
  if (offset === 0 && total <= PAGE_SIZE) return null;
  const page = offset / PAGE_SIZE + 1;
  const lastPage = Math.max(1, Math.ceil(total / PAGE_SIZE));
  return (
    <nav class="card-footer" aria-label="Pages">
      <span>
        Page {count(page)} of {count(lastPage)} · {count(total)} in all
      </span>
      <button disabled={page === 1} onClick={() => setParams({ page: Math.min(page - 1, lastPage) })}>
        Previous
      </button>
      <button disabled={page >= lastPage} onClick={() => setParams({ page: page + 1 })}>
        Next
      </button>
    </nav>
  );
}

/** Dims a zero, so that the other figures stand out. */
export function Figure({ text }: { readonly text: string }) {
  return <span class={/^(0|0\/s|–)$/.test(text) ? 'muted' : undefined}>{text}</span>;
}
