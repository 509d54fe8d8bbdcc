import { useState } from 'preact/hooks';
import type { WatchedMessage } from '../api/types.ts';
import { count, moment } from '../lib/format.ts';
import { linkTo, setParams } from '../lib/route.ts';
import { Dialog } from '../ui/dialog.tsx';
import { Card, Facts } from '../ui/layout.tsx';
import { Alert, Empty, Failure } from '../ui/states.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { Body, BodyButton } from './body.tsx';
import { PairsSection } from './pairs-section.tsx';
import { SHOWN_MAX, useWatch, type NumberedMessage } from './use-watch.ts';

/** The messages that arrive at a channel. A fixed one is watched at once, and otherwise the user chooses it. */
export function LiveWatch(props: { readonly channel: string; readonly isFixed?: boolean }) {
  const { isFixed = false } = props;
  const [channel, setChannel] = useState(props.channel);
  const [isOn, setOn] = useState(isFixed);
  const { isOpen, messages, received, missed, warnings, error } = useWatch(channel, isOn, () => setOn(false));
  const toggle = (event: Event): void => {
    event.preventDefault();
    if (!isFixed) setParams({ channel });
    setOn(!isOn);
  };
  return (
    <Card>
      <form class="toolbar" onSubmit={toggle}>
        {!isFixed && (
          <label class="row">
            Channel or pattern
            <input
              value={channel}
              required
              size={32}
              disabled={isOn}
              onInput={(event) => setChannel(event.currentTarget.value)}
            />
          </label>
        )}
        <button class={isOn ? undefined : 'primary'}>{isOn ? 'Stop' : 'Watch'}</button>
        {received > 0 && (
          <span class="muted">
            {count(received)} received{received > SHOWN_MAX && `, of which the newest ${SHOWN_MAX} are shown`}
          </span>
        )}
      </form>
      <Failure error={error} />
      {warnings.map((warning) => (
        <Alert key={warning}>{warning}</Alert>
      ))}
      {missed > 0 && (
        <Alert>Missed {count(missed)}, because messages came faster than this page could read.</Alert>
      )}
      {messages.length > 0 ? (
        <Messages messages={messages} />
      ) : (
        <Empty icon="live" title={isOpen ? 'Waiting for messages…' : isOn ? 'Starting…' : 'Not watching'}>
          <p>New messages appear here as they arrive. Their consumers still get them.</p>
          {!isFixed && (
            <p>
              Enter a channel’s name or a topic filter, with its protocol’s prefix. <code>*</code> matches any
              text.
            </p>
          )}
        </Empty>
      )}
    </Card>
  );
}

function keyOf({ properties, decoded }: WatchedMessage): string {
  return decoded?.key?.text ?? properties['routingKey'] ?? properties['key'] ?? '';
}

function Messages({ messages }: { readonly messages: readonly NumberedMessage[] }) {
  const [opened, setOpened] = useState<WatchedMessage>();
  const columns: readonly Column<NumberedMessage>[] = [
    {
      title: 'Body',
      look: 'main',
      show: (one) => (
        <BodyButton
          body={one.note === undefined ? one.body : '(not read)'}
          bodyEncoding={one.note === undefined ? one.bodyEncoding : 'text'}
          decoded={one.decoded}
          open={() => setOpened(one)}
        />
      ),
    },
    { title: 'Channel', look: 'text', show: ({ channel }) => channel },
    ...(messages.some((one) => keyOf(one) !== '')
      ? [{ title: 'Key', look: 'text', show: keyOf } as const]
      : []),
    { title: 'Time', show: ({ at }) => moment(at) },
  ];
  return (
    <>
      <Table label="Live messages" columns={columns} rows={messages} keyOf={({ number }) => String(number)} />
      {opened && (
        <Dialog title="Message" isDrawer close={() => setOpened(undefined)}>
          <div class="dialog-body">
            {opened.truncated && <Alert>A watch shows only the beginning of a body of this size.</Alert>}
            {opened.note === undefined ? <Body message={opened} /> : <Alert>{opened.note}</Alert>}
            <Facts
              entries={[
                ['Message id', <a href={linkTo('trace', opened.messageId)}>{opened.messageId}</a>],
                ['Channel', opened.channel],
                ['Came from', opened.source],
                ['Sender', opened.client],
              ]}
            />
            <PairsSection title="Attributes" pairs={opened.attributes} />
            <PairsSection title="Properties" pairs={opened.properties} />
          </div>
        </Dialog>
      )}
    </>
  );
}
