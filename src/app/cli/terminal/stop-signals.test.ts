import { EventEmitter } from 'node:events';
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { stopOnSignal } from './stop-signals.ts';

function world(platform: NodeJS.Platform = 'linux', environment: Record<string, string> = {}) {
  const clock = new ManualClock();
  const exits: number[] = [];
  const source = Object.assign(new EventEmitter(), {
    platform,
    ppid: 100,
    exit: (code: number) => void exits.push(code),
  });
  let stops = 0;
  let end = (): void => undefined;
  const stop = (): Promise<void> => {
    stops++;
    return new Promise((resolve) => (end = resolve));
  };
  const signals = stopOnSignal(stop, { clock, log: silentLog, environment, source });
  return { clock, exits, source, signals, stops: () => stops, end: () => end() };
}

describe('signals that stop the broker', () => {
  it.each(['SIGTERM', 'SIGINT'])('%s stops it once, and is waited for', async (signal) => {
    const { signals, source, stops, end, exits } = world();
    expect(signals.asked()).toBe(false);
    source.emit(signal, signal);
    expect(signals.asked()).toBe(true);
    end();
    await signals.done;
    expect([stops(), exits]).toEqual([1, []]);
  });

  it('that come twice at once are one: the whole process group got it, and npm passes it on', () => {
    const { clock, exits, source, stops } = world();
    source.emit('SIGINT', 'SIGINT');
    clock.advance(999);
    source.emit('SIGINT', 'SIGINT');
    expect([stops(), exits]).toEqual([1, []]);
  });

  it('that are repeated later end it at once', () => {
    const { clock, exits, source, stops } = world();
    source.emit('SIGTERM', 'SIGTERM');
    clock.advance(1_000);
    source.emit('SIGINT', 'SIGINT');
    expect([stops(), exits]).toEqual([1, [1]]);
  });

  it.each(['SIGINT', 'SIGBREAK', 'SIGHUP'])('%s drains it on Windows', (signal) => {
    const { source, stops } = world('win32');
    source.emit(signal, signal);
    expect(stops()).toBe(1);
  });

  it('do not include SIGHUP on other systems', () => {
    const { source, stops } = world();
    source.emit('SIGHUP', 'SIGHUP');
    expect(stops()).toBe(0);
  });
});

describe('the end of the parent process', () => {
  it.each([
    { event: 'npx', script: 'polymq', drains: 1 },
    { event: 'npx', script: "'polymq'", drains: 1 },
    { event: 'npx', script: 'vitest', drains: 0 },
    { event: 'pretest', script: 'polymq serve --all &', drains: 0 },
  ])('drains the broker $drains times when $event runs $script', ({ event, script, drains }) => {
    const { clock, source, stops } = world('linux', {
      npm_lifecycle_event: event,
      npm_lifecycle_script: script,
    });
    clock.advance(5_000);
    expect(stops()).toBe(0);
    source.ppid = 1;
    clock.advance(5_000);
    expect(stops()).toBe(drains);
  });
});
