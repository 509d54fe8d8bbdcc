import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Disk } from '../../support/deployments/disk.ts';
import { Network, networkMissing } from '../../support/deployments/network.ts';
import { Program } from '../../support/deployments/program.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const ECHO = `
  const listen = (port, then) => net.createServer((socket) => socket.pipe(socket)).listen(port, then);
  listen(1000, () => listen(2000, () => console.log('ready')));`;

describe.skipIf(networkMissing !== undefined)("the rig's hosts", () => {
  it('lose only their unsynced writes in a power cut', async ({ skip }) => {
    const folder = temporaryFolder();
    const disk = new Disk(join(folder.path, 'data'), 32 * 1024 ** 2);
    onTestFinished(() => disk.close().then(() => folder.remove()));
    await disk.format();
    if (disk.mountFailure !== undefined) skip(disk.mountFailure);
    const synced = join(disk.path, 'synced');
    const unsynced = join(disk.path, 'unsynced');
    writeFileSync(synced, 'kept', { flush: true });
    // The kernel may write a file back at any time, so one power cut may lose nothing.
    const losesWrite = async (): Promise<boolean> => {
      writeFileSync(unsynced, 'x', { flag: 'a' });
      const written = readFileSync(unsynced, 'utf8');
      await disk.cutPower();
      return !existsSync(unsynced) || readFileSync(unsynced, 'utf8') !== written;
    };
    await expect.poll(losesWrite, { timeout: 60_000 }).toBe(true);
    expect(readFileSync(synced, 'utf8')).toBe('kept');
    await disk.format();
    expect(existsSync(synced)).toBe(false);
  }, 120_000);

  it('drop the packets of one port without closing its connections', async () => {
    const network = new Network(1);
    const host = network.hosts[0]!;
    const echo = new Program('echo', [...network.on(host), process.execPath, '-e', ECHO]);
    onTestFinished(() => echo.end().then(() => network.remove()));
    echo.start();
    await once(echo, 'line');
    const dropped = connect(1000, host);
    const spared = connect(2000, host);
    onTestFinished(() => [dropped, spared].forEach((socket) => socket.destroy()));
    await Promise.all([once(dropped, 'connect'), once(spared, 'connect')]);

    const heal = network.drop([{ from: network.clientAddress, to: host, port: 'dport 1000' }]);
    dropped.write('late');
    spared.write('now');
    await once(spared, 'data');
    await sleep(200);
    expect(dropped.bytesRead).toBe(0);
    heal();
    expect(String(await once(dropped, 'data'))).toBe('late');
  }, 120_000);
});
