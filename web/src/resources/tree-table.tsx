import { useState } from 'preact/hooks';
import type { KindPresentation, Resource } from '../api/types.ts';
import { shorten } from '../lib/format.ts';
import { formatValue } from '../lib/json.ts';
import { linkTo } from '../lib/route.ts';
import { Icon } from '../ui/icon.tsx';
import { Table, type Column } from '../ui/table.tsx';

/** The rest of a name with more levels is shown as one. */
const DEPTH_MAX = 12;
const VALUE_CHARACTERS = 120;

interface Level {
  /** The whole name up to this level. */
  readonly path: string;
  readonly name: string;
  readonly depth: number;
  readonly children: Map<string, Level>;
  resource?: Resource;
}

function levelsOf(resources: readonly Resource[], separator: string): Map<string, Level> {
  const roots = new Map<string, Level>();
  for (const resource of resources) {
    const names = resource.name.split(separator);
    if (names.length > DEPTH_MAX) names.push(names.splice(DEPTH_MAX - 1).join(separator));
    let siblings = roots;
    for (const [depth, name] of names.entries()) {
      const level: Level = siblings.get(name) ?? {
        path: names.slice(0, depth + 1).join(separator),
        name,
        depth,
        children: new Map(),
      };
      siblings.set(name, level);
      if (depth === names.length - 1) level.resource = resource;
      siblings = level.children;
    }
  }
  return roots;
}

/** One page of resources, grouped by the levels of their names. */
export function TreeTable(props: {
  readonly label: string;
  /** The first is the name's, which the tree replaces. */
  readonly columns: readonly Column<Resource>[];
  readonly rows: readonly Resource[];
  readonly tree: NonNullable<KindPresentation['tree']>;
}) {
  const { label, columns, rows, tree } = props;
  const [closed, setClosed] = useState<readonly string[]>([]);
  const shown = (levels: Map<string, Level>): Level[] =>
    [...levels.values()].flatMap((level) => [
      level,
      ...(closed.includes(level.path) ? [] : shown(level.children)),
    ]);
  const showName = ({ path, name, depth, children, resource }: Level) => {
    const [isOpen, text] = [!closed.includes(path), name || '(empty level)'];
    const toggle = (): void => setClosed(isOpen ? [...closed, path] : closed.filter((one) => one !== path));
    return (
      <div class="level" style={{ '--depth': depth }}>
        {children.size > 0 && (
          <button aria-label={`Levels under ${path || text}`} aria-expanded={isOpen} onClick={toggle}>
            <Icon name={isOpen ? 'minus' : 'plus'} />
          </button>
        )}
        {resource ? (
          <a href={linkTo(resource.kind, resource.id)} title={path}>
            {text}
          </a>
        ) : (
          <span class="muted">{text}</span>
        )}
      </div>
    );
  };
  const { valueField } = tree;
  const others: readonly Column<Resource>[] =
    valueField === undefined
      ? columns.slice(1)
      : [
          {
            title: 'Message',
            look: 'text',
            show: ({ definition }) => (
              <code>{shorten(formatValue(definition[valueField] ?? '(binary)'), VALUE_CHARACTERS)}</code>
            ),
          },
        ];
  return (
    <Table<Level>
      label={label}
      columns={[
        { title: 'Name', look: 'main', show: showName },
        ...others.map((column) => ({
          ...column,
          show: ({ resource }: Level) => resource && column.show(resource),
        })),
      ]}
      rows={shown(levelsOf(rows, tree.separator))}
      keyOf={({ path }) => path}
    />
  );
}
