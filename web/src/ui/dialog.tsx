import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';
import { useTask } from '../lib/use-task.ts';
import { Icon } from './icon.tsx';
import { Failure } from './states.tsx';

interface DialogProps {
  readonly title: string;
  readonly close: () => void;
  /** A panel at the side of the window. */
  readonly isDrawer?: boolean;
  /** The user has typed something, so Escape asks before it closes the dialog. */
  readonly hasInput?: boolean;
  readonly children: ComponentChildren;
}

/** A modal dialog. The browser keeps the focus inside it, and returns the focus when it closes. */
export function Dialog({ title, close, isDrawer = false, hasInput = false, children }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    dialog?.querySelector<HTMLElement>('input:enabled, textarea, select:enabled')?.focus();
    return () => dialog?.close();
  }, []);
  // A browser closes the dialog at a second Escape even if `cancel` is prevented, so the key itself is stopped.
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Escape' || !hasInput || event.defaultPrevented) return;
    event.preventDefault();
    if (confirm('Discard what you have typed?')) close();
  };
  return (
    <dialog
      ref={element}
      class={isDrawer ? 'drawer' : undefined}
      aria-labelledby={titleId}
      onCancel={close}
      onKeyDown={onKeyDown}
    >
      <div class="dialog-header">
        <h2 id={titleId}>{title}</h2>
        <button class="plain" aria-label="Close" onClick={close}>
          <Icon name="close" />
        </button>
      </div>
      {children}
    </dialog>
  );
}

interface FormDialogProps extends DialogProps {
  readonly button: string;
  readonly isDangerous?: boolean;
  readonly isDisabled?: boolean;
  /** The dialog closes when this succeeds, and shows the error when it fails. */
  readonly submit: (signal: AbortSignal) => Promise<void>;
}

export function FormDialog(props: FormDialogProps) {
  const { button, isDangerous = false, isDisabled = false, submit, children, ...dialog } = props;
  const task = useTask();
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    task.run(async (signal) => {
      await submit(signal);
      if (!signal.aborted) dialog.close();
    });
  };
  return (
    <Dialog {...dialog}>
      <form onSubmit={onSubmit}>
        <div class="dialog-body">{children}</div>
        <div class="dialog-footer">
          <Failure error={task.error} />
          <button type="button" onClick={dialog.close}>
            Cancel
          </button>
          <button
            class={isDangerous ? 'danger' : 'primary'}
            disabled={isDisabled}
            aria-disabled={task.isBusy}
          >
            {button}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
