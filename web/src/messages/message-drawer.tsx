import { useState } from 'preact/hooks';
import type { Message } from '../api/types.ts';
import { count, moment } from '../lib/format.ts';
import { presentationOf } from '../lib/protocols.ts';
import { linkTo, setParams } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { ChannelLink } from '../ui/channel-link.tsx';
import { Copyable } from '../ui/code.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { Icon } from '../ui/icon.tsx';
import { Facts } from '../ui/layout.tsx';
import { Await } from '../ui/states.tsx';
import { Body } from './body.tsx';
import { EditAndRedrive } from './edit-dialog.tsx';
import { PairsSection } from './pairs-section.tsx';
import { messagePath } from './selection.ts';
import { SendDialog } from './send-dialog.tsx';
import { stateOf } from './terms.ts';
import { useCopyTarget } from './use-copy-target.ts';
import type { Scope } from './use-scan.ts';

function close(): void {
  setParams({ message: '' });
}

/** One whole message, beside the list. */
export function MessageDrawer({
  kind,
  scope,
  messageRef,
  reload,
}: {
  readonly kind: string | undefined;
  readonly scope: Scope;
  readonly messageRef: string;
  readonly reload: () => void;
}) {
  const loaded = useApi<Message>(messagePath(scope.channel, messageRef), 0);
  const [isEditing, setEditing] = useState(false);
  const [isCopying, setCopying] = useState(false);
  const target = useCopyTarget(scope.channel);
  const message = loaded.data;
  if (isCopying && message && target)
    return <SendDialog resource={target} original={message} sent={reload} close={close} />;
  if (isEditing && message)
    return <EditAndRedrive scope={scope} message={message} reload={reload} close={close} />;
  return (
    <Dialog title="Message" isDrawer close={close}>
      <div class="dialog-body">
        <Await of={loaded}>{(whole) => <Content kind={kind} message={whole} />}</Await>
      </div>
      {message && (
        <div class="dialog-footer">
          <a class="button" href={linkTo('trace', message.messageId)}>
            <Icon name="trace" /> Show trace
          </a>
          {target && <button onClick={() => setCopying(true)}>Send a copy</button>}
          <button onClick={() => setEditing(true)}>Edit and redrive</button>
        </div>
      )}
    </Dialog>
  );
}

function Content({ kind, message }: { readonly kind: string | undefined; readonly message: Message }) {
  const presentation = presentationOf(kind);
  const { deadLetter } = message;
  return (
    <>
      {deadLetter && (
        <section>
          <h3>Dead letter</h3>
          <Facts
            entries={[
              ['Source', deadLetter.source && <ChannelLink channel={deadLetter.source} />],
              ['Reason', deadLetter.reason],
              ['Deliveries at the source', deadLetter.deliveryCount],
            ]}
          />
        </section>
      )}
      <Body message={message} />
      <PairsSection
        title={presentation?.attributesLabel ?? 'Attributes'}
        pairs={message.attributes}
        types={message.attributeTypes}
      />
      <section>
        <h3>Delivery</h3>
        <Facts
          entries={[
            ['Message id', <Copyable text={message.messageId} what="the message id" />],
            ['State', stateOf(message, kind)],
            ['Arrived', moment(message.enqueuedAt)],
            [`${presentation?.messageTerms?.delayed ?? 'Delayed'} until`, moment(message.delayedUntil)],
            ['Expires', moment(message.expiresAt)],
            ['Deliveries', count(message.deliveryCount)],
            [presentation?.messageTerms?.group ?? 'Group or ordering key', message.groupId],
            ['Routing key', message.routingKey],
            ['Priority', message.priority],
          ]}
        />
      </section>
      <PairsSection title="Properties" pairs={message.properties} />
    </>
  );
}
