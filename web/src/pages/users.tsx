import { useContext, useState } from 'preact/hooks';
import type { SecurityStatus, User, UserList, UserWithSecret } from '../api/gen/responses.ts';
import type { Pairs } from '../api/types.ts';
import { moment } from '../lib/format.ts';
import { Session } from '../lib/session.ts';
import { useApi } from '../lib/use-api.ts';
import { SearchBox } from '../ui/inputs.tsx';
import { Card, PageHeader } from '../ui/layout.tsx';
import { Alert, Await, Empty } from '../ui/states.tsx';
import { offsetOf, PAGE_SIZE, Pager, Table, type Column } from '../ui/table.tsx';
import { RemoveDialog, RIGHTS, RightsDialog, RotateDialog, SecretDialog } from './user-dialogs.tsx';

const STATUS_MS = 30_000;
const ACTIONS = { Edit: RightsDialog, Rotate: RotateDialog, Remove: RemoveDialog };

interface Action {
  readonly Form: typeof RemoveDialog;
  readonly user: User;
}

export function OpenPorts() {
  const ports = useContext(Session)?.openPorts ?? [];
  if (ports.length === 0) return null;
  return (
    <Alert>
      Some ports ask for a login, but these do not, and they reach the same messages:{' '}
      {ports.map(({ listener, port }) => `${port} (${listener})`).join(', ')}. Guard all ports with{' '}
      <code>polymq secure</code>.
    </Alert>
  );
}

function notesOn({
  admin,
  declared,
  imported,
  hasSecret,
  scramOnly,
  hidesStored,
  acls,
  wildcardAcls,
  previousSecretExpiresAt: endsAt,
}: User): string {
  const overlap = endsAt !== undefined && `Old secret ends ${moment(endsAt)}`;
  return [
    admin && 'Administrator',
    declared && 'Declared in the configuration',
    imported && `Imported ${imported}`,
    scramOnly && 'SCRAM only',
    !hasSecret && 'No secret',
    hidesStored && 'Hides a stored user',
    acls !== undefined && `ACLs: ${acls}`,
    wildcardAcls !== undefined && `ACLs for User:*: ${wildcardAcls}`,
    overlap,
  ]
    .filter(Boolean)
    .join(' · ');
}

function columnsWith(act: (action: Action) => void): readonly Column<User>[] {
  return [
    {
      title: 'Name',
      look: 'main',
      show: (user) => (
        <>
          {user.name} <small>{notesOn(user)}</small>
        </>
      ),
    },
    ...RIGHTS.map(([right, title]): Column<User> => ({
      title,
      look: 'text',
      show: (user) =>
        user.admin
          ? 'Everything'
          : user[right].map((one) => (
              <div key={one}>
                <code>{one}</code>
              </div>
            )),
    })),
    {
      title: 'Actions',
      show: (user) =>
        !user.declared &&
        Object.entries(user.imported === undefined ? ACTIONS : { Remove: RemoveDialog }).map(
          ([label, Form]) => (
            <span key={label}>
              <button class="small" aria-label={`${label} ${user.name}`} onClick={() => act({ Form, user })}>
                {label}
              </button>{' '}
            </span>
          ),
        ),
    },
  ];
}

function Users({ params: { search = '', page } }: { readonly params: Pairs }) {
  const list = useApi<UserList>('users');
  const [action, setAction] = useState<Action | 'add'>();
  const [issued, setIssued] = useState<UserWithSecret>();
  const [warnings, setWarnings] = useState<readonly string[]>();
  const close = (): void => setAction(undefined);
  const done = (result?: UserWithSecret): void => {
    setIssued(result);
    setWarnings(result?.warnings);
    list.refresh();
  };
  const offset = offsetOf(page);
  const found =
    list.data?.users.filter(({ name }) => name.toLowerCase().includes(search.toLowerCase())) ?? [];
  return (
    <>
      <PageHeader title="Users" about="Each user that you add can log in on every port.">
        {list.data && (
          <button class="primary" onClick={() => setAction('add')}>
            Add user
          </button>
        )}
      </PageHeader>
      {warnings?.map((text) => (
        <Alert key={text}>{text}</Alert>
      ))}
      <Card>
        <div class="toolbar">
          <SearchBox label="Search users" value={search} />
        </div>
        <Await of={list}>
          {() => (
            <Table
              label="Users"
              columns={columnsWith(setAction)}
              rows={found.slice(offset, offset + PAGE_SIZE)}
              keyOf={({ name }) => name}
            />
          )}
        </Await>
        <Pager offset={offset} total={found.length} />
      </Card>
      {action === 'add' ? (
        <RightsDialog user={undefined} close={close} done={done} />
      ) : (
        action && <action.Form user={action.user} close={close} done={done} />
      )}
      {issued && !action && <SecretDialog of={issued} close={() => setIssued(undefined)} />}
    </>
  );
}

export function UsersPage({ params }: { readonly params: Pairs }) {
  const status = useApi<SecurityStatus>('security', STATUS_MS);
  if (status.data?.hasUsers === true) return <Users params={params} />;
  return (
    <>
      <PageHeader title="Users" />
      <Await of={status}>
        {() => (
          <Card>
            <Empty icon="key" title="This broker declares no users">
              <p>
                Run <code>polymq secure ./etc</code>, and start the broker with the configuration that it
                writes.
              </p>
            </Empty>
          </Card>
        )}
      </Await>
    </>
  );
}
