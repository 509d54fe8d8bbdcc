import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, it, vi } from 'vitest';
import { nodeFiles } from './node-files.ts';
import { retryWhileBusy } from '../../../base/files/platform.ts';

const refusal = (code: string): Error => Object.assign(new Error(code), { code });

function runOn(platform: NodeJS.Platform): void {
  vi.spyOn(process, 'platform', 'get').mockReturnValue(platform);
}

function failDirectorySync(code: string) {
  const handle = { sync: () => Promise.reject(refusal(code)), close: vi.fn(() => Promise.resolve()) };
  vi.spyOn(fs.promises, 'open').mockResolvedValue(handle as never);
  return handle;
}

describe('syncing a directory', () => {
  it('succeeds on Windows, which answers EPERM', async () => {
    runOn('win32');
    failDirectorySync('EPERM');
    await expect(nodeFiles.syncDirectory(tmpdir())).resolves.toBeUndefined();
  });

  it.each(['EINVAL', 'ENOTSUP'])('succeeds on a file system that answers %s', async (code) => {
    runOn('linux');
    const handle = failDirectorySync(code);
    await nodeFiles.syncDirectory(tmpdir());
    expect(handle.close).toHaveBeenCalledOnce();
  });

  it.each(['EIO', 'ENOSPC', 'EPERM'])('reports %s on Linux', async (code) => {
    runOn('linux');
    failDirectorySync(code);
    await expect(nodeFiles.syncDirectory(tmpdir())).rejects.toMatchObject({ code });
  });
});

describe('a file that another program has open', () => {
  it.each([
    ['rename', () => nodeFiles.rename('a', 'b')],
    ['unlink', () => nodeFiles.remove('a')],
  ] as const)('does not fail %s on Windows', async (call, act) => {
    runOn('win32');
    const system = vi.spyOn(fs.promises, call).mockRejectedValueOnce(refusal('EBUSY')).mockResolvedValue();
    await act();
    expect(system).toHaveBeenCalledTimes(2);
  });

  it.each([
    { platform: 'win32', code: 'EPERM', attempts: 9 },
    { platform: 'win32', code: 'ENOENT', attempts: 1 },
    { platform: 'darwin', code: 'EPERM', attempts: 1 },
  ] as const)('reports a lasting $code on $platform after $attempts attempts', async (row) => {
    runOn(row.platform);
    const act = vi.fn(() => Promise.reject(refusal(row.code)));
    await expect(retryWhileBusy(act, () => Promise.resolve())).rejects.toMatchObject({ code: row.code });
    expect(act).toHaveBeenCalledTimes(row.attempts);
  });
});
