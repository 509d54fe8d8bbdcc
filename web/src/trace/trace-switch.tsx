import { useState } from 'preact/hooks';
import { api } from '../api/client.ts';
import type { TraceSettings } from '../api/types.ts';
import { useApi } from '../lib/use-api.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { TextField } from '../ui/inputs.tsx';
import { notify } from '../ui/states.tsx';

export function TraceSwitch() {
  const { data, refresh } = useApi<TraceSettings>('trace/settings', 0);
  const [isOpen, setOpen] = useState(false);
  const [channels, setChannels] = useState('*');
  const [share, setShare] = useState('1');
  const [content, setContent] = useState<boolean>();
  if (data === undefined) return null;
  const title = data.enable ? 'Turn tracing off' : 'Turn tracing on';
  const submit = async (): Promise<void> => {
    const rule = {
      channels: channels.split(',').map((pattern) => pattern.trim()),
      sampleRate: Number(share),
      content: content ?? data.content,
    };
    const body = data.enable ? { enable: false } : { enable: true, ...rule };
    const { warnings = [] } = await api<TraceSettings>('trace/settings', { method: 'PUT', body });
    notify([`Tracing is ${body.enable ? 'on' : 'off'}.`, ...warnings].join(' '));
    refresh();
  };
  return (
    <>
      <button class={data.enable ? undefined : 'primary'} onClick={() => setOpen(true)}>
        {title}
      </button>
      {isOpen && (
        <FormDialog
          title={title}
          button={data.enable ? 'Turn off' : 'Turn on'}
          submit={submit}
          close={() => setOpen(false)}
        >
          <p>This applies to the whole broker until it restarts.</p>
          {!data.enable && (
            <>
              <TextField
                label="Channels"
                help="Names separated by commas. * matches any text."
                required
                value={channels}
                set={setChannels}
              />
              <TextField
                label="Sample rate"
                help="The share of messages to trace, from 0 to 1."
                required
                value={share}
                set={setShare}
              />
              <label class="trace-choice">
                <input
                  type="checkbox"
                  checked={content ?? data.content}
                  onChange={(event) => setContent(event.currentTarget.checked)}
                />
                Keep bodies and attributes in memory, so that they can be searched
              </label>
            </>
          )}
        </FormDialog>
      )}
    </>
  );
}
