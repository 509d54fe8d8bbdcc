import fs from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import { createLog, standardOutput } from './logging.ts';

function logged(
  format: 'auto' | 'json' | 'pretty',
  terminal: boolean,
): { lines: string[]; log: ReturnType<typeof createLog> } {
  const lines: string[] = [];
  const log = createLog(
    { level: 'info', format },
    { write: (line) => lines.push(line), terminal, colours: false },
  );
  return { lines, log };
}

describe('the log', () => {
  it.each(['pretty', 'json'] as const)(
    'shows control characters as text on a terminal in %s format',
    (format) => {
      const { lines, log } = logged(format, true);
      const text = 'a\u001b[2J\u009b\u202e\rb';
      log.child({ component: text }).warn(text, { [text]: text, list: [text], error: new Error(text) });
      log.warn('one\nline', { client: 'one\nline', error: text });
      expect(lines.join('')).not.toMatch(/(?!\n)[\p{Cc}\u202e]/u);
      expect(lines[0]).toContain(String.raw`a\u001b[2J\u009b\u202e`);
      expect(lines[1]?.trimEnd()).not.toContain('\n');
    },
  );

  it('writes one JSON object a line where nobody watches', () => {
    const { lines, log } = logged('auto', false);
    log.child({ component: 'aws' }).info('ready', { port: 4566 });
    expect(JSON.parse(lines[0]!)).toMatchObject({
      level: 'info',
      component: 'aws',
      message: 'ready',
      port: 4566,
    });
    expect(lines[0]).toMatch(/"time":"\d{4}-\d\d-\d\dT/);
    expect(lines[0]!.endsWith('\n')).toBe(true);
  });

  it('keeps a field that is named like the message', () => {
    const { lines, log } = logged('json', false);
    log.warn('A step failed', { message: 'no leader' });
    expect(JSON.parse(lines[0]!)).toMatchObject({ message: 'A step failed', detail: 'no leader' });
  });

  it('writes for people on a terminal', () => {
    const { lines, log } = logged('auto', true);
    log.child({ component: 'aws' }).warn('slow peer', { peer: '127.0.0.1:1', waitedMs: 5, why: 'no credit' });
    expect(lines[0]).toMatch(
      /^\d\d:\d\d:\d\d\.\d{3} WARN {2}\[aws\] slow peer peer=127\.0\.0\.1:1 waitedMs=5 why="no credit"\n$/,
    );
  });

  it('shows the stack of an error below the line', () => {
    const { lines, log } = logged('pretty', false);
    log.error('broken', { error: new Error('why') });
    expect(lines[0]).toMatch(/ERROR broken\n {2}Error: why\n +at /);
  });

  it('keeps the cause of an error in JSON', () => {
    const { lines, log } = logged('json', true);
    log.error('broken', { error: new Error('why') });
    expect(JSON.parse(lines[0]!)).toMatchObject({ error: { type: 'Error', message: 'why' } });
  });

  it('hides secrets, one level down too', () => {
    const { lines, log } = logged('json', false);
    log.info('login', { password: 'hunter2', client: { token: 'hunter2' } });
    expect(lines.join()).not.toContain('hunter2');
  });

  it('leaves out lines below the level', () => {
    const { lines, log } = logged('json', false);
    log.debug('detail');
    expect(lines).toEqual([]);
  });

  it('keeps little of what nobody takes, and goes on when somebody does', () => {
    let isFull = true;
    let taken = '';
    const system = vi.spyOn(fs, 'writeSync').mockImplementation((_, text) => {
      if (isFull) throw Object.assign(new Error('injected ENOSPC'), { code: 'ENOSPC' });
      taken += text;
      return Buffer.byteLength(text);
    });
    const { write } = standardOutput();
    for (let i = 0; i < 5000; i++) write(`${'x'.repeat(1000)}\n`);
    isFull = false;
    for (const word of ['again', 'and again']) write(`${word.padEnd(1000, '.')}\n`);
    system.mockRestore();
    expect(taken.length).toBeLessThan(2 << 20);
    expect(taken).toMatch(/\nagain\.+\nand again\.+\n$/);
  });
});
