import { useState } from 'preact/hooks';
import { api } from '../api/client.ts';
import type { TraceSettings } from '../api/types.ts';
import { useMayAdminister } from '../lib/session.ts';
import { useApi } from '../lib/use-api.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { TextField } from '../ui/inputs.tsx';
import { notify } from '../ui/states.tsx';

const SETTINGS_MS = 2_000;

/** Turns tracing on or off, and changes what is traced. */
export function TraceSwitch() {
  const { data, refresh } = useApi<TraceSettings>(
    useMayAdminister() ? 'trace/settings' : undefined,
    SETTINGS_MS,
  );
  const [dialog, setDialog] = useState<'settings' | 'off'>();
  if (data === undefined) return null;
  const close = (): void => setDialog(undefined);
  const save = async (body: { readonly enable: boolean }): Promise<void> => {
    const { warnings = [] } = await api<TraceSettings>('trace/settings', { method: 'PUT', body });
    notify([`Tracing is ${body.enable ? 'on' : 'off'}.`, ...warnings].join(' '));
    refresh();
  };
  return (
    <>
      <button class={data.enable ? undefined : 'primary'} onClick={() => setDialog('settings')}>
        {data.enable ? 'Trace settings' : 'Turn tracing on'}
      </button>
      {data.enable && <button onClick={() => setDialog('off')}>Turn tracing off</button>}
      {dialog === 'settings' && <SettingsDialog settings={data} save={save} close={close} />}
      {dialog === 'off' && (
        <FormDialog
          title="Turn tracing off"
          button="Turn off"
          submit={() => save({ enable: false })}
          close={close}
        >
          <p>This applies to the whole broker until it restarts.</p>
        </FormDialog>
      )}
    </>
  );
}

function SettingsDialog(props: {
  readonly settings: TraceSettings;
  readonly save: (settings: TraceSettings) => Promise<void>;
  readonly close: () => void;
}) {
  const { settings, save, close } = props;
  const { enable } = settings;
  const [channels, setChannels] = useState(enable ? settings.channels.join(', ') : '*');
  const [share, setShare] = useState(String(enable ? settings.sampleRate : 1));
  // The page's search needs the content, and the user sees the choice before making it.
  const [content, setContent] = useState(settings.content || !enable);
  const submit = (): Promise<void> =>
    save({
      enable: true,
      channels: channels.split(',').map((pattern) => pattern.trim()),
      sampleRate: Number(share),
      content,
    });
  return (
    <FormDialog
      title={enable ? 'Trace settings' : 'Turn tracing on'}
      button={enable ? 'Save' : 'Turn on'}
      submit={submit}
      close={close}
    >
      <p>This applies to the whole broker until it restarts.</p>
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
          checked={content}
          onChange={(event) => setContent(event.currentTarget.checked)}
        />
        Keep bodies and attributes in memory, so that they can be searched
      </label>
    </FormDialog>
  );
}
