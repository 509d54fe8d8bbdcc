import { hasStatus } from '../api/client.ts';
import type { Pairs, Topology } from '../api/types.ts';
import { count, plural } from '../lib/format.ts';
import { linkWith, query } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { FirstMessage } from '../pages/endpoints.tsx';
import { Icon } from '../ui/icon.tsx';
import { SearchBox } from '../ui/inputs.tsx';
import { Card, PageHeader, Tabs } from '../ui/layout.tsx';
import { Alert, Await, Empty } from '../ui/states.tsx';
import { offsetOf } from '../ui/table.tsx';
import { NODES_MAX, withAliasesAsEdges, withDeadLettersOnParents } from './graph.ts';
import { openGroups } from './groups.ts';
import { TopologyMap } from './map.tsx';
import { NodeList } from './node-list.tsx';

const EVERY_MS = 3_000;
/** Between the ids of the opened groups in the address. No id contains it. */
const GROUP_SEPARATOR = '\n';
const UNGROUPED = 'none';
/** The layout of more nodes takes too long. */
const UNGROUPED_NODES_MAX = 500;
const PHONE = '(max-width: 760px)';

export function TopologyPage({ params }: { readonly params: Pairs }) {
  const { search = '', focus = '', view = matchMedia(PHONE).matches ? 'list' : 'map', page } = params;
  const loaded = useApi<Topology>(
    `topology${query({ search, focus, paths: focus && 'true', max: NODES_MAX })}`,
    EVERY_MS,
  );
  const isGone = focus !== '' && hasStatus(loaded.error, 404);
  const problems = isGone ? 0 : (loaded.data?.nodes.filter((node) => node.problems.length > 0).length ?? 0);
  const tabs = Object.entries({ map: 'Map', list: 'List' }).map(([key, title]) => ({
    title,
    href: linkWith({ view: key }),
    isCurrent: key === view,
  }));
  return (
    <>
      <PageHeader
        title="Topology"
        about="How messages flow between topics, exchanges and queues, in all protocols."
      />
      <Card>
        <div class="toolbar">
          <SearchBox label="Search the topology" value={search} />
          {focus !== '' && (
            <a class="button" href={linkWith({ focus: '', group: '' })}>
              <Icon name="close" /> Show everything
            </a>
          )}
          {problems > 0 && (
            <a class="badge warning" href={linkWith({ view: 'list', page: '' })}>
              {plural(problems, 'resource')} to check
            </a>
          )}
          <Tabs look="segments" label="View" tabs={tabs} />
        </div>
        {isGone ? (
          <Empty icon="search" title="This resource does not exist">
            <p>It has been deleted, or you may no longer see it.</p>
          </Empty>
        ) : (
          <Await of={loaded}>
            {(topology) => {
              if (topology.nodes.length === 0)
                return search + focus === '' ? (
                  <FirstMessage title="Nothing to draw yet" />
                ) : (
                  <Empty icon="search" title="No matches" />
                );
              return (
                <>
                  {topology.truncated && (
                    <Alert>
                      Showing {count(topology.nodes.length)} of {count(topology.total)} resources, those with
                      problems first. Search to see others.
                    </Alert>
                  )}
                  {view === 'list' ? (
                    <NodeList topology={topology} offset={offsetOf(page)} />
                  ) : (
                    <GroupedMap topology={topology} params={params} />
                  )}
                </>
              );
            }}
          </Await>
        )}
      </Card>
    </>
  );
}

function GroupedMap({ topology, params }: { readonly topology: Topology; readonly params: Pairs }) {
  const { search = '', focus = '', group = '' } = params;
  const drawn = withAliasesAsEdges(withDeadLettersOnParents(topology, focus));
  const { shown, opened, hiddenEdges } =
    group === UNGROUPED
      ? { shown: drawn, opened: [], hiddenEdges: 0 }
      : openGroups(drawn, group.split(GROUP_SEPARATOR), focus);
  const path = opened.map(({ id }) => id);
  const linkToGroup = (ids: readonly string[]): string => linkWith({ group: ids.join(GROUP_SEPARATOR) });
  const hasGroups = shown.nodes.some((node) => 'members' in node);
  const trail = [`All ${plural(drawn.nodes.length, 'resource')}`, ...opened.map(({ name }) => name)];
  return (
    <>
      {(hasGroups || group === UNGROUPED || opened.length > 0) && (
        <nav class="map-trail row" aria-label="Opened groups">
          {trail.slice(0, -1).map((title, depth) => (
            <span key={depth}>
              <a href={linkToGroup(path.slice(0, depth))}>{title}</a> ›
            </span>
          ))}
          <b>{trail.at(-1)}</b>
          <span class="muted">
            {hasGroups && 'Click a group to open it. '}
            {hiddenEdges > 0 &&
              `Not drawn: ${plural(hiddenEdges, 'link')} to the outside. A resource’s paths include them.`}
          </span>
          {opened.length === 0 && drawn.nodes.length <= UNGROUPED_NODES_MAX && (
            <a href={linkWith({ group: hasGroups ? UNGROUPED : '' })}>{hasGroups ? 'Ungroup' : 'Group'}</a>
          )}
        </nav>
      )}
      <TopologyMap
        key={[search, focus, hasGroups, ...path].join()}
        topology={shown}
        focus={focus}
        openGroup={(id) => location.assign(linkToGroup([...path, id]))}
      />
    </>
  );
}
