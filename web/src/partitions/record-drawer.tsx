import { useState } from 'preact/hooks';
import { resourcePath } from '../api/client.ts';
import type { RecordPage, TopicRecord } from '../api/gen/responses.ts';
import type { ResourceDetail } from '../api/types.ts';
import { moment } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { Body } from '../messages/body.tsx';
import { SendDialog } from '../messages/send-dialog.tsx';
import { Copyable, ShortValue } from '../ui/code.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { Icon } from '../ui/icon.tsx';
import { Facts } from '../ui/layout.tsx';
import { Await } from '../ui/states.tsx';
import { usePost } from './use-post.ts';

/** A key or a header's value. */
function Bytes({
  text,
  encoding,
}: {
  readonly text: string | undefined;
  readonly encoding: string | undefined;
}) {
  if (text === undefined) return <span class="muted">null</span>;
  return (
    <>
      <ShortValue text={text} /> {encoding === 'base64' && <span class="badge">base64</span>}
    </>
  );
}

/** One whole record, beside the list. */
export function RecordDrawer(props: {
  readonly topic: ResourceDetail;
  readonly place: Pick<TopicRecord, 'partition' | 'offset'>;
  readonly sent: () => void;
  readonly close: () => void;
}) {
  const {
    topic,
    place: { partition, offset },
    sent,
    close,
  } = props;
  const loaded = usePost<RecordPage>(`${resourcePath(topic)}/records`, {
    partition,
    offset,
    max: 1,
    whole: true,
  });
  const [isCopying, setCopying] = useState(false);
  const record = loaded.data?.records.find((one) => one.offset === offset);
  if (isCopying && record) return <SendDialog resource={topic} original={record} sent={sent} close={close} />;
  return (
    <Dialog title="Record" isDrawer close={close}>
      <div class="dialog-body">
        <Await of={loaded}>
          {() => (record ? <Content record={record} /> : <p>This record has been deleted.</p>)}
        </Await>
      </div>
      {record && (
        <div class="dialog-footer">
          <a class="button" href={linkTo('trace', record.messageId)}>
            <Icon name="trace" /> Show trace
          </a>
          {topic.actions.includes('publish') && <button onClick={() => setCopying(true)}>Send a copy</button>}
        </div>
      )}
    </Dialog>
  );
}

function Content({ record }: { readonly record: TopicRecord }) {
  return (
    <>
      <Facts
        entries={[
          ['Key', <Bytes text={record.key} encoding={record.keyEncoding} />],
          ['Decoded key', record.tombstone ? record.decoded?.key?.text : undefined],
          ['Partition', record.partition],
          ['Offset', record.offset],
          ['Timestamp', `${moment(record.timestamp)} (${record.timestamp})`],
          ['Message id', <Copyable text={record.messageId} what="the message id" />],
        ]}
      />
      {record.tombstone ? <p>This record is a tombstone: its value is null.</p> : <Body message={record} />}
      {record.headers.length > 0 && (
        <section>
          <h3>Headers</h3>
          <Facts
            entries={record.headers.map(({ name, value, encoding }) => [
              name,
              <Bytes text={value} encoding={encoding} />,
            ])}
          />
        </section>
      )}
    </>
  );
}
