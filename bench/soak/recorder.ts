import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { processSeconds, residentMiB } from '../harness/cpu.ts';
import type { Load } from './load.ts';

const MIB = 2 ** 20;

export interface Sample {
  readonly second: number;
  readonly memoryMiB: number;
  readonly diskMiB: number;
}

export interface Minute {
  /** The highest samples of the minute, which hides the saw-tooth of garbage collection and journal segments. */
  readonly memoryMiB: number;
  readonly diskMiB: number;
  readonly p99Ms: Readonly<Record<string, number>>;
  readonly brokerCores: number;
  readonly generatorCores: number;
  /** Totals since the start. */
  readonly received: number;
  readonly segments: number;
  readonly errors: number;
}

/** Samples the broker's memory and store, and sums up each minute. */
export class Recorder {
  readonly samples: Sample[] = [];
  readonly minutes: Minute[] = [];
  readonly #pid: number;
  readonly #store: string;
  readonly #load: Load;
  readonly #segments = new Set<string>();
  readonly #start = performance.now();
  #last;

  constructor(pid: number, store: string, load: Load) {
    this.#pid = pid;
    this.#store = store;
    this.#load = load;
    this.#last = this.#usage();
  }

  sample(): Sample {
    let bytes = 0;
    for (const name of readdirSync(this.#store, { recursive: true, encoding: 'utf8' })) {
      // The broker may remove a file between the listing and this call.
      bytes += statSync(join(this.#store, name), { throwIfNoEntry: false })?.size ?? 0;
      if (name.includes('segment-')) this.#segments.add(name);
    }
    const second = Math.round((performance.now() - this.#start) / 1000);
    const sample = { second, memoryMiB: residentMiB(this.#pid), diskMiB: bytes / MIB };
    this.samples.push(sample);
    return sample;
  }

  endMinute(): Minute {
    const [before, now] = [this.#last, this.#usage()];
    this.#last = now;
    const samples = this.samples.slice(before.samples);
    const flows = [...this.#load.flows];
    const minute: Minute = {
      memoryMiB: Math.max(...samples.map(({ memoryMiB }) => memoryMiB)),
      diskMiB: Math.max(...samples.map(({ diskMiB }) => diskMiB)),
      p99Ms: Object.fromEntries(flows.map(([name, { history }]) => [name, history.takeP99Ms()])),
      brokerCores: (now.broker - before.broker) / (now.at - before.at),
      generatorCores: (now.generator - before.generator) / (now.at - before.at),
      received: flows.reduce((sum, [, { counts }]) => sum + counts.received, 0),
      segments: this.#segments.size,
      errors: this.#load.errors.count,
    };
    this.minutes.push(minute);
    return minute;
  }

  /** All times are in seconds. */
  #usage() {
    const { user, system } = process.cpuUsage();
    const [broker, generator] = [processSeconds(this.#pid), (user + system) / 1e6];
    return { at: performance.now() / 1000, broker, generator, samples: this.samples.length };
  }
}
