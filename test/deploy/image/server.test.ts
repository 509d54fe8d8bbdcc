import { describe, expect, it } from 'vitest';
import { podman, startHealthy } from './podman.ts';
import { SERVER_IMAGE } from './workspace.ts';

describe('the default image', () => {
  it('serves the console without root, stops with code 0 and keeps a message in its volume', async () => {
    const options = ['--volume=polymq:/data', '--publish=127.0.0.1:8080:8080', SERVER_IMAGE];
    const first = await startHealthy(...options);
    expect(await podman('exec', first, 'id', '-u')).toBe('1000');
    expect(await (await fetch('http://127.0.0.1:8080')).text()).toContain('/assets/');
    await podman('exec', first, 'polymq', 'send', 'orders', 'hello');
    await podman('stop', '--time=60', first);
    expect(await podman('inspect', '--format={{.State.ExitCode}}', first)).toBe('0');

    const second = await startHealthy(...options);
    expect(await podman('exec', second, 'polymq', 'receive', 'orders')).toContain('hello');
  });

  it('runs on a read-only root without capabilities', async () => {
    const id = await startHealthy('--read-only', '--cap-drop=all', SERVER_IMAGE);
    await podman('exec', id, 'polymq', 'send', 'orders', 'hello');
    expect(await podman('exec', id, 'polymq', 'receive', 'orders')).toContain('hello');
  });
});
