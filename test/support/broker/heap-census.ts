import { readFileSync, rmSync } from 'node:fs';
import { vi } from 'vitest';
import type { BrokerProcess } from './process.ts';

/** Flags that make a broker process write a heap snapshot to `file` on SIGUSR2. */
export function heapSnapshotFlags(file: string): string[] {
  const script = `import { writeHeapSnapshot } from 'node:v8';
    process.on('SIGUSR2', () => console.error('heap written', writeHeapSnapshot(${JSON.stringify(file)})));`;
  return ['--import', `data:text/javascript,${encodeURIComponent(script)}`];
}

interface Snapshot {
  snapshot: { meta: { node_fields: string[]; node_types: [string[]]; edge_types: [string[]] } };
  nodes: number[];
  edges: number[];
  strings: string[];
}

const EDGE_FIELDS = 3;
const V8_INTERNALS = ['code', 'object shape'];
const RETAINERS_SHOWN = 7;

/** What is reachable in a broker's heap at one moment. */
export class HeapCensus {
  /** The number of objects by class, and of closures by function. */
  readonly counts = new Map<string, number>();
  readonly #snapshot: Snapshot;
  readonly #width: number;
  /** By node: the node through which the shortest path from the root reaches it, and the edge's name. */
  readonly #parents = new Map<number, readonly [number, string]>();

  private constructor(snapshot: Snapshot) {
    this.#snapshot = snapshot;
    this.#width = snapshot.snapshot.meta.node_fields.length;
    this.#walk();
    for (const node of this.#parents.keys()) {
      const label = this.#labelOf(node);
      if (/^(object|closure) /.test(label)) this.counts.set(label, (this.counts.get(label) ?? 0) + 1);
    }
  }

  /** `broker` must have been started with `heapSnapshotFlags(file)`. */
  static async of(broker: BrokerProcess, file: string): Promise<HeapCensus> {
    const written = () => broker.errorOutput().split('heap written').length;
    const before = written();
    process.kill(broker.pid, 'SIGUSR2');
    await vi.waitUntil(() => written() > before, { timeout: 100_000 });
    const snapshot = JSON.parse(readFileSync(file, 'utf8')) as Snapshot;
    rmSync(file);
    return new HeapCensus(snapshot);
  }

  /** How many of the nodes whose label matches are held along each path. A label is a type and a name, such as `string abc`. */
  holdersOf(matches: (label: string) => boolean): Map<string, number> {
    const paths = new Map<string, number>();
    for (const node of this.#parents.keys()) {
      if (!matches(this.#labelOf(node))) continue;
      const steps: string[] = [];
      for (let at = node; at !== 0 && steps.length < RETAINERS_SHOWN;) {
        const [parent, edge] = this.#parents.get(at)!;
        const label = this.#labelOf(parent);
        if (/^(object|closure) /.test(label)) steps.unshift(`${label.split(' ')[1]}.${edge}`);
        at = parent;
      }
      const path = steps.join(' > ').replaceAll(/\d+/g, 'N');
      paths.set(path, (paths.get(path) ?? 0) + 1);
    }
    return paths;
  }

  #labelOf(node: number): string {
    const { snapshot, nodes, strings } = this.#snapshot;
    return `${snapshot.meta.node_types[0][nodes[node]!]} ${strings[nodes[node + 1]!]}`;
  }

  #walk(): void {
    const { snapshot, nodes, edges, strings } = this.#snapshot;
    const edgeCount = snapshot.meta.node_fields.indexOf('edge_count');
    const firstEdges = [0];
    for (let node = 0; node < nodes.length; node += this.#width)
      firstEdges.push(firstEdges.at(-1)! + nodes[node + edgeCount]! * EDGE_FIELDS);
    this.#parents.set(0, [0, '']);
    for (const node of this.#parents.keys()) {
      const index = node / this.#width;
      for (let edge = firstEdges[index]!; edge < firstEdges[index + 1]!; edge += EDGE_FIELDS) {
        const type = snapshot.meta.edge_types[0][edges[edge]!];
        const to = edges[edge + 2]!;
        if (type === 'weak' || this.#parents.has(to)) continue;
        // What V8 keeps to run code fast grows with use, but not with resources.
        if (V8_INTERNALS.includes(snapshot.meta.node_types[0][nodes[to]!]!)) continue;
        this.#parents.set(to, [
          node,
          type === 'element' || type === 'hidden' ? 'N' : strings[edges[edge + 1]!]!,
        ]);
      }
    }
  }
}
