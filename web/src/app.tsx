import { useEffect, useRef, useState } from 'preact/hooks';
import { hasStatus, token } from './api/client.ts';
import type { SecurityStatus, SignInMethods } from './api/gen/responses.ts';
import type { Kind, Overview, Protocols } from './api/types.ts';
import { setProtocols } from './lib/protocols.ts';
import { useRoute, type Route } from './lib/route.ts';
import { Session, useMayAdminister } from './lib/session.ts';
import { useApi, type Loaded } from './lib/use-api.ts';
import { AuditPage } from './pages/audit.tsx';
import { CapturesPage } from './pages/captures.tsx';
import { ChannelPage } from './pages/channel.tsx';
import { ClusterPage } from './pages/cluster.tsx';
import { ConnectionsPage } from './pages/connections.tsx';
import { DeadLettersPage } from './pages/dead-letters.tsx';
import { LivePage } from './pages/live.tsx';
import { MemoryPage } from './pages/memory.tsx';
import { OverviewPage } from './pages/overview.tsx';
import { SignIn } from './pages/sign-in.tsx';
import { StrictAlert, StrictPage } from './pages/strict.tsx';
import { OpenPorts, UsersPage } from './pages/users.tsx';
import { ListPage } from './resources/list-page.tsx';
import { listOf, LISTS } from './resources/lists.tsx';
import { ResourcePage } from './resources/resource-page.tsx';
import { SchemasPage } from './schemas/schemas-page.tsx';
import { SubjectPage } from './schemas/subject-page.tsx';
import { ADMINISTRATORS_PAGES, Sidebar } from './sidebar.tsx';
import { TopologyPage } from './topology/topology-page.tsx';
import { TracePage } from './trace/trace-page.tsx';
import { PageHeader } from './ui/layout.tsx';
import { Alert, Failure, Loading, Notices } from './ui/states.tsx';

const OVERVIEW_MS = 5_000;
const KINDS_MS = 10_000;
const SESSION_MS = 10_000;

/**
 * The sign-in replaces the whole console, which then polls no more. One request tries the token before any other is sent, so that a
 * wrong password is one failed login.
 */
export function App() {
  const [isRefused, setRefused] = useState(false);
  const hasToken = useRef(token.get() !== '').current;
  const methods = useApi<SignInMethods>(hasToken ? undefined : 'sign-in', 0);
  const isLoggedOut = isRefused || methods.data?.isRequired === true;
  const mayTry = !isLoggedOut && (hasToken || (methods.data ?? methods.error) !== undefined);
  const status = useApi<SecurityStatus>(mayTry ? 'security' : undefined, SESSION_MS);
  const isInvalid = hasStatus(status.error, 401);
  useEffect(() => {
    if (isInvalid) setRefused(true);
  }, [isInvalid]);
  if (isLoggedOut) return <SignIn />;
  if (isInvalid || (status.data ?? status.error) === undefined) return null;
  return (
    <Session.Provider value={status.data}>
      <Console onRefused={() => setRefused(true)} />
    </Session.Provider>
  );
}

function Console({ onRefused }: { readonly onRefused: () => void }) {
  const route = useRoute();
  const overview = useApi<Overview>('overview', OVERVIEW_MS);
  const kinds = useApi<{ kinds: readonly Kind[] }>('resource-kinds', KINDS_MS);
  const protocols = useApi<Protocols>('protocols', KINDS_MS);
  if (protocols.data !== undefined) setProtocols(protocols.data);
  const main = useRef<HTMLElement>(null);
  const place = `${route.page}/${route.name}`;
  useEffect(() => {
    // A screen reader and the Tab key continue at the new page.
    if (!main.current?.contains(document.activeElement)) main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [place]);
  const isRefused = hasStatus(overview.error, 401);
  useEffect(() => {
    if (isRefused) onRefused();
  }, [isRefused]);
  if (isRefused) return null;
  const { data } = overview;
  return (
    <div class="shell">
      <Sidebar current={listOf(route.page)?.page ?? route.page} version={data?.version} />
      <main ref={main} tabIndex={-1}>
        <Failure error={overview.error} />
        {data?.restartNeeded !== undefined && (
          <Alert tone="warning">These changed settings need a restart: {data.restartNeeded.join(', ')}</Alert>
        )}
        {data?.refuses !== undefined && (
          <Alert tone="error">The broker is rejecting new messages: {data.refuses}</Alert>
        )}
        {data !== undefined && ['', 'users'].includes(route.page) && <OpenPorts />}
        {route.page === '' && <StrictAlert points={data?.strictPoints} />}
        <Page key={place} route={route} overview={overview} kinds={kinds} protocols={protocols} />
        <Notices />
      </main>
    </div>
  );
}

/** A page waits only for what it needs, so the cluster's page opens even while a partition has no leader. */
function Page(props: {
  readonly route: Route;
  readonly overview: Loaded<Overview>;
  readonly kinds: Loaded<{ kinds: readonly Kind[] }>;
  readonly protocols: Loaded<Protocols>;
}) {
  const { route, overview, protocols } = props;
  const { page, name, params } = route;
  if (!useMayAdminister() && ADMINISTRATORS_PAGES.includes(page))
    return <PageHeader title="For administrators" about="Only an administrator can open this page." />;
  if (page === 'cluster') return <ClusterPage />;
  if (protocols.data === undefined)
    return protocols.error === undefined ? (
      <Loading />
    ) : (
      overview.error === undefined && <Failure error={protocols.error} />
    );
  if (name !== '' && ['queues', 'logs', 'channels'].includes(page)) return <ChannelPage route={route} />;
  const list = LISTS.find((known) => known.page === (page === 'logs' ? 'topics' : page));
  if (list !== undefined || listOf(page) !== undefined) {
    const kinds = props.kinds.data?.kinds;
    if (kinds === undefined)
      return props.kinds.error === undefined ? <Loading /> : <Failure error={props.kinds.error} />;
    if (list !== undefined) return <ListPage list={list} kinds={kinds} params={params} />;
    const kind = kinds.find((known) => known.kind === page);
    if (kind !== undefined) return <ResourcePage kind={kind} kinds={kinds} id={name} params={params} />;
  }
  switch (page) {
    case '':
      return overview.data ? (
        <OverviewPage overview={overview.data} />
      ) : (
        overview.error === undefined && <Loading />
      );
    case 'topology':
      return <TopologyPage params={params} />;
    case 'schemas':
      return name === '' ? <SchemasPage params={params} /> : <SubjectPage name={name} params={params} />;
    case 'dead-letters':
      return <DeadLettersPage />;
    case 'trace':
      return <TracePage messageId={name} params={params} />;
    case 'captures':
      return <CapturesPage params={params} />;
    case 'live':
      return <LivePage channel={params['channel']} />;
    case 'users':
      return <UsersPage params={params} />;
    case 'audit':
      return <AuditPage params={params} />;
    case 'strict':
      return <StrictPage />;
    case 'memory':
      return <MemoryPage />;
    case 'connections':
      return <ConnectionsPage id={params['id'] ?? name} params={params} />;
    default:
      return <PageHeader title="Page not found" about={<a href="#/">Go to the overview</a>} />;
  }
}
