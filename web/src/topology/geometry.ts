export const NODE_WIDTH = 196;
export const NODE_HEIGHT = 50;
export const LABEL_HEIGHT = 18;

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** All that the layout depends on. Figures are not part of it, so they never move a node. */
export interface Shape {
  readonly nodes: readonly string[];
  readonly edges: readonly {
    readonly id: string;
    readonly from: string;
    readonly to: string;
    readonly labelWidth: number;
  }[];
}

export interface Layout extends Size {
  /** The top left corner of each node. */
  readonly nodes: Map<string, Point>;
  /** Each edge passes through its points, and has its label at `label`. */
  readonly edges: Map<string, { readonly points: readonly Point[]; readonly label: Point }>;
}

/** A curve that leaves and enters each point horizontally. */
export function curveThrough(points: readonly Point[]): string {
  return points
    .map(({ x, y }, index) => {
      const previous = points[index - 1];
      if (previous === undefined) return `M${x} ${y}`;
      const middle = (previous.x + x) / 2;
      return `C${middle} ${previous.y} ${middle} ${y} ${x} ${y}`;
    })
    .join('');
}

/** The sets of nodes that edges join, in either direction. */
export function connectedParts(
  nodes: readonly string[],
  edges: readonly { readonly from: string; readonly to: string }[],
): ReadonlySet<string>[] {
  const neighbours = new Map(nodes.map((id): [string, string[]] => [id, []]));
  for (const { from, to } of edges) {
    neighbours.get(from)?.push(to);
    neighbours.get(to)?.push(from);
  }
  const parts = [];
  for (const first of neighbours.keys()) {
    const part = new Set([first]);
    for (const id of part) {
      for (const next of neighbours.get(id) ?? []) part.add(next);
      neighbours.delete(id);
    }
    parts.push(part);
  }
  return parts;
}
