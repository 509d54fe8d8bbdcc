import { createRequire } from 'node:module';
import { checkNesting, type ExpansionBudget } from '../../../input/files/expansion.js';
import { ContentError } from '../../../input/files/problem.js';

/** The cost of resolving one node of the syntax tree, apart from copying its value. */
const NODE_STEPS = 10;

/** The part of the library's syntax tree that is used or overridden here. */
interface LibraryNode {
  readonly parent: LibraryNode | null;
  readonly context: { readonly budget?: ExpansionBudget };
  /** Set on the nodes of the bounded classes. */
  readonly nesting?: number;
  onResolve(scope: unknown): Promise<unknown>;
  resolveKey(tokens: unknown, scope: unknown): Promise<readonly string[] | undefined>;
}

type NodeClass = new (parent: LibraryNode | null, context: unknown) => LibraryNode;

let isBounded = false;

/**
 * Makes the library check the nesting of its syntax tree, and charge each value that it computes to the `budget` of the parsing
 * context. It has no limits of its own, but it creates a registered subclass in place of any kind of node.
 */
export function boundHoconNodes(): void {
  if (isBounded) return;
  isBounded = true;
  const require = createRequire(import.meta.url);
  const { Node } = require('@pushcorn/hocon-parser') as {
    readonly Node: { registerNode(type: NodeClass): void };
  };
  for (const name of ['ValueNode', 'ArrayNode', 'SubstitutionNode', 'KeyNode'] as const) {
    const types = require(`@pushcorn/hocon-parser/lib/nodes/${name}.js`) as Record<typeof name, NodeClass>;
    Node.registerNode(bounded(types[name]));
  }
}

function bounded(Base: NodeClass): NodeClass {
  return class extends Base {
    override readonly nesting: number;

    constructor(parent: LibraryNode | null, context: unknown) {
      super(parent, context);
      let outer = parent;
      while (outer && outer.nesting === undefined) outer = outer.parent;
      this.nesting = (outer?.nesting ?? 0) + 1;
      checkNesting(this.nesting);
    }

    override async onResolve(scope: unknown): Promise<unknown> {
      const { budget } = this.context;
      budget?.spend(NODE_STEPS + this.nesting);
      const value = await super.onResolve(scope);
      budget?.spendOn(value);
      return value;
    }

    override async resolveKey(tokens: unknown, scope: unknown): Promise<readonly string[] | undefined> {
      const keys = await super.resolveKey(tokens, scope);
      checkNesting(this.nesting + (keys?.length ?? 0));
      // The library runs such a key as JavaScript when it looks the key up.
      if (keys?.some((key) => /^\*?\{/.test(key)) === true)
        throw new ContentError('a key begins with "{". Rename it');
      return keys;
    }
  };
}
