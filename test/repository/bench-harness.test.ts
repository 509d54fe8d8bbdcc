import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { drawChart } from '../../bench/harness/chart.ts';
import { HEADLINE_ROWS, headlineTable } from '../../bench/harness/headline.ts';
import { listenersOf, parseListeners, requireLoopback } from '../../bench/harness/loopback.ts';
import { commandOf, parseOptions } from '../../bench/harness/options.ts';
import { merge, readmeTable, section } from '../../bench/harness/publish.ts';
import { advantage, readResults, type Results, type Row } from '../../bench/harness/report.ts';
import { launch } from '../../bench/server/server.ts';
import { temporaryFolder } from '../support/harness/folder.ts';

describe('the loopback check of the benchmark', () => {
  const line = (local: string, state = '0A', inode = '7'): string =>
    `   0: ${local} 00000000:0000 ${state} 00000000:00000000 00:00000000 00000000  1000  0 ${inode} 1`;
  const check = (table: string) => () => requireLoopback('peer', parseListeners(table, new Set(['7'])));

  it.each([
    ['00000000:6448', '0.0.0.0 port 25672'],
    ['7F00A8C0:1111', '192.168.0.127 port 4369'],
    ['00000000000000000000000000000000:1111', '0:0:0:0:0:0:0:0 port 4369'],
    ['0000000000000000FFFF00000500000A:1111', '10.0.0.5 port 4369'],
  ])('rejects a listener on %s', (local, text) => {
    expect(check(line(local))).toThrow(`Stopped peer, because it listens outside loopback: ${text}.`);
  });

  it('accepts loopback listeners, connections, and the listeners of other processes', () => {
    const table = [
      line('0100007F:1111'),
      line('00000000000000000000000001000000:1111'),
      line('0000000000000000FFFF00000100007F:1111'),
      line('0500000A:1111', '01'),
      line('00000000:1111', '0A', '8'),
    ].join('\n');
    expect(parseListeners(table, new Set(['7']))).toHaveLength(3);
    expect(check(table)).not.toThrow();
  });

  it.runIf(existsSync(`/proc/self/task/${process.pid}/children`))(
    'finds the listener of a child of the server process',
    async () => {
      const listen = `const server = net.createServer().listen(0, '127.0.0.1', () => console.log('port %s.', server.address().port));
        process.on('disconnect', () => process.exit());`;
      const parent = `child_process.spawn(process.execPath, ['-e', process.argv[1]], { stdio: [0, 1, 2, 'ipc'] })`;
      const server = await launch({
        name: 'peer',
        command: process.execPath,
        args: ['-e', parent, listen],
        cwd: temporaryFolder().path,
        ready: async (child) => ({ test: Number((await child.says(/port (\d+)\./))[1]) }),
      });
      onTestFinished(() => server.stop());
      expect(listenersOf(server.pid)).toEqual([{ address: '127.0.0.1', port: server.ports['test'] }]);
    },
  );
});

describe('the published results', () => {
  const rate: Row = { id: 'sqs', measure: 'Send', unit: 'msg/s', ours: 500, against: 'fauxqs', other: 2000 };
  const time: Row = { id: 'start', measure: 'Start', unit: 'ms', ours: 100, against: 'fauxqs', other: 400 };
  const run = (command: string, ...table: Row[]): Results => ({
    at: '2026-01-02T00:00:00.000Z',
    command,
    machine: { node: 'v20.15.0', cores: 2, processor: 'CPU', memoryGiB: 8 },
    versions: { fauxqs: '2.8.0' },
    table,
  });

  it('count less time as better', () => {
    expect([advantage(rate), advantage(time)]).toEqual([0.25, 4]);
  });

  it.each([
    [[0.2, 0.3], '**4.0× worse** (3.3–5.0)'],
    [[0.06, 1.04], 'level (17× worse to 1.04× better)'],
    [undefined, '4.0× worse (one sample)'],
  ] as const)('name a winner only if the interval %s leaves out 1, and no target', (interval, cells) => {
    const text = section([run('bench', { ...rate, interval, target: { kind: 'at-least', value: 1.2 } })]);
    expect(text.replaceAll(/ +/g, ' ')).toContain(
      `| Send | 500 msg/s | fauxqs | 2,000 msg/s | ${cells} | `.concat('`sqs` |'),
    );
  });

  it.each([
    [{ ...rate, ours: 8000, interval: [3.2, 5] }, '4.0× better (3.2–5.0)'],
    [{ ...time, interval: [0.2, 0.3125] }, '4.0× better (3.2–5.0)'],
    [{ ...rate, interval: [0.2, 0.3125] }, '**4.0× worse** (3.2–5.0)'],
    [{ ...time, ours: 1600, interval: [3.2, 5] }, '**4.0× worse** (3.2–5.0)'],
    [{ ...time, ours: 400, interval: [0.8, 1.1] }, 'level (1.10× worse to 1.25× better)'],
  ] as const)('have the same words in the README for a rate and for a time: %#', (row, words) => {
    expect(readmeTable([{ ...row, ...HEADLINE_ROWS[0]! }])).toContain(`| ${words} |`);
  });

  it("show each server's CPU time for a message beside its rate", () => {
    const text = section([run('bench', { ...rate, cpuMicros: { ours: 12.34, other: 250 } })]);
    expect(text).toContain('| 500 msg/s (12.3 µs) | fauxqs | 2,000 msg/s (250 µs) |');
    expect(text).toContain('CPU time for each message');
  });

  it('take the headline rows only from one complete headline run', () => {
    const rows = HEADLINE_ROWS.map((row) => ({ ...rate, ...row }));
    const headline = run('bench --headline', ...rows);
    expect(merge([run('first', rows[0]!, rate)], headline)).toEqual([headline, run('first', rate)]);
    expect(merge([headline], run('later', rows[0]!))).toEqual([headline]);
    for (const flaw of [{ other: undefined }, { note: 'polymq: LOST 1 DUPLICATED 0' }, { id: 'other' }]) {
      const table = headlineTable([{ ...rows[0]!, ...flaw }, ...rows.slice(1)]);
      expect(() => merge([], { ...headline, table })).toThrow(`"${rows[0]!.measure}" has no result`);
    }
  });

  it('take a headline row that the last headline run lacks from any run, until the next headline run', () => {
    const [added, ...older] = HEADLINE_ROWS.map((row) => ({ ...rate, ...row })) as [Row, ...Row[]];
    const headline = run('bench --headline', ...older);
    const merged = merge([headline], run('first', added, older[0]!));
    expect(merged).toEqual([headline, run('first', added)]);
    expect(merge(merged, run('second', added))).toEqual([headline, run('second', added)]);
    const complete = run('bench --headline', added, ...older);
    expect(merge(merged, complete)).toEqual([complete]);
  });

  it.each(['polymq: LOST 1 DUPLICATED 0', 'polymq: FAILED: no answer'])('refuse a run with "%s"', (note) => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const file = join(folder.path, 'results.json');
    writeFileSync(file, JSON.stringify(run('bench', { ...rate, note })));
    expect(() => readResults(file)).toThrow(note);
  });

  it('separate real clients from minimal ones', () => {
    const headingsAndIds = (...rows: Row[]) =>
      section([run('bench', ...rows)]).match(/^### With.*|`[\w-]+`(?= +\|)/gm);
    expect(headingsAndIds(rate, { ...rate, id: 'real-sdk' })).toEqual([
      '### With real clients',
      '`real-sdk`',
      '### With minimal clients',
      '`sqs`',
    ]);
    expect(headingsAndIds(rate)).toEqual(['### With minimal clients', '`sqs`']);
  });

  it('leave out the comparison with another build', () => {
    const compared = {
      ...run('bench --baseline ../baseline', time, { ...time, against: 'baseline' }),
      versions: { fauxqs: '2.8.0', baseline: '0.1.0' },
    };
    expect(merge([], compared)).toEqual([run('bench', time)]);
    expect(merge([], run('bench', { ...time, against: 'baseline', interval: [0.2, 0.3] }))).toEqual([
      run('bench', { ...time, against: '', other: undefined }),
    ]);
  });

  it('take the rows of a later run by id, and keep the command of each run', () => {
    const later = run('second', { ...rate, ours: 3000 });
    expect(merge([run('first', rate, time)], later)).toEqual([run('first', time), later]);
    expect(merge([run('first', rate)], later)).toEqual([later]);
  });

  it('keep the runs of one release only, which begins with its headline run', () => {
    const rows = HEADLINE_ROWS.map((row) => ({ ...rate, ...row }));
    const of = (Polymq: string, results: Results): Results => ({ ...results, versions: { Polymq } });
    const old = [of('1.0.0 (a)', run('bench --headline', ...rows)), of('1.0.0 (a)', run('first', time))];
    const headline = of('1.1.0 (b)', run('bench --headline', ...rows));
    const later = of('1.1.0 (c)', run('second', rate));
    expect(() => merge(old, later)).toThrow('a headline run of Polymq 1.1.0 first');
    expect(merge(merge(old, headline), later)).toEqual([headline, later]);
  });

  it('draw a loss as long as an equal win, on the other side', () => {
    const svg = drawChart(
      [4, 0.25, 0.9].map((value) => ({
        label: 'Send',
        peer: 'fauxqs',
        advantage: value,
        isLevel: value === 0.9,
      })),
    );
    expect(svg).toContain('ahead in 1, level in 1 and behind in 1');
    expect(svg.match(/<rect class="(ahead|behind)"/g)).toHaveLength(2);
    const [win, loss] = ['ahead', 'behind'].map((style) => {
      const [, x, width] = new RegExp(`<rect class="${style}" x="(\\d+)" y="\\d+" width="(\\d+)"`).exec(svg)!;
      return { x: Number(x), width: Number(width) };
    });
    expect(loss).toEqual({ x: win!.x - win!.width, width: win!.width });
  });

  it('leaves room for a long label beside the name of its peer', () => {
    const label = 'Three hosts, amqplib, six queues with 100 unconfirmed messages each';
    const svg = drawChart([{ label, peer: 'RabbitMQ', advantage: 2, isLevel: false }]);
    const xOf = (text: string) => Number(new RegExp(`<text x="(\\d+)"[^>]*>${text}<`).exec(svg)![1]);
    // Chromium draws the two texts 467 and 63 pixels wide in DejaVu Sans.
    expect(xOf('RabbitMQ') - xOf(label)).toBeGreaterThan(467 + 63);
  });

  it('show a command without the folders of the machine', () => {
    const options = { ...parseOptions(['--quick', '--runs', '5']), build: '/a', baseline: '/b' };
    expect(commandOf(options)).toBe('npm run bench -- --quick --runs 5 --baseline ../baseline');
  });
});
