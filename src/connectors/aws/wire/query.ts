import type { ListShape, MapShape, Shape, StructureShape } from './shape.ts';

/** The limit on a request's parameters. Ten batch entries with ten attributes each have under 500. */
export const QUERY_PARAMETERS_MAX = 5_000;
/** The limit on the depth of a dotted parameter name. */
const DEPTH_MAX = 12;

/** A dotted parameter name as a tree: `A.1.Name=x` is A → 1 → Name → "x". */
interface Node {
  value: string | undefined;
  children: Map<string, Node> | undefined;
}

/**
 * Parses `application/x-www-form-urlencoded` bytes: later values of a name win. Undefined when there are too many
 * parameters or an escape is malformed UTF-8.
 */
export function parseForm(form: Buffer, into = new Map<string, string>()): Map<string, string> | undefined {
  if (form.length === 0) return into;
  const text = form.toString('latin1');
  const view = new DataView(form.buffer, form.byteOffset, form.length);
  let pairs = 0;
  // The next `=` is remembered, or a form without any would be searched to its end for each of its pairs.
  let equals = text.indexOf('=');
  for (let start = 0, end = 0; start <= form.length; start = end + 1) {
    end = text.indexOf('&', start);
    if (end < 0) end = form.length;
    if (++pairs > QUERY_PARAMETERS_MAX) return undefined;
    if (end === start) continue;
    if (equals >= 0 && equals < start) equals = text.indexOf('=', start);
    const hasValue = equals >= 0 && equals < end;
    const name = decoded(form, view, start, hasValue ? equals : end);
    const value = hasValue ? decoded(form, view, equals + 1, end) : '';
    if (name === undefined || value === undefined) return undefined;
    into.set(name, value);
  }
  return into;
}

const PERCENT = 0x25;
const PLUS = 0x2b;
const SPACE = 0x20;

/** The value of each byte as a hexadecimal digit. Other bytes have a value outside the range of a byte. */
const HEX_VALUES = Int16Array.from({ length: 256 }, (_, byte) => {
  const value = Number.parseInt(String.fromCharCode(byte), 16);
  return Number.isNaN(value) ? 0x100 : value;
});

/** A reusable buffer for decoding, large enough for most messages. */
const SCRATCH = Buffer.allocUnsafeSlow(64 * 1024);
const SCRATCH_VIEW = new DataView(SCRATCH.buffer);

/** Given four ASCII bytes, sets the high bit of each byte that is zero. */
function zeros(four: number): number {
  return ~(four + 0x7f7f7f7f) & 0x80808080;
}

/**
 * Unescapes `form[from..to)`, or returns undefined if an escape is malformed. It has a fast path for ASCII, because the
 * runtime's functions allocate a string for every space in a message.
 */
function decoded(form: Buffer, view: DataView, from: number, to: number): string | undefined {
  const out = to - from > SCRATCH.length ? Buffer.allocUnsafeSlow(to - from) : SCRATCH;
  const outView = out === SCRATCH ? SCRATCH_VIEW : new DataView(out.buffer);
  let size = 0;
  for (let at = from; at < to; at++) {
    // Copies four bytes at a time up to the next escape, and turns each plus into a space.
    while (at + 4 < to) {
      const four = view.getInt32(at, true);
      outView.setInt32(size, four ^ Math.imul(zeros(four ^ 0x2b2b2b2b) >>> 7, PLUS ^ SPACE), true);
      const stops = (four & 0x80808080) | zeros(four ^ 0x25252525);
      const plain = stops === 0 ? 4 : (31 - Math.clz32(stops & (~stops + 1))) >> 3;
      at += plain;
      size += plain;
      if (stops !== 0) break;
    }
    let byte = form[at] as number;
    if (byte === PLUS) byte = SPACE;
    else if (byte === PERCENT) {
      if (at + 2 >= to) return undefined;
      byte =
        ((HEX_VALUES[form[at + 1] as number] as number) << 4) |
        (HEX_VALUES[form[at + 2] as number] as number);
      at += 2;
    }
    if (byte > 0x7f) return unescape(form, from, to, out);
    out[size++] = byte;
  }
  return out.toString('latin1', 0, size);
}

/** Unescapes text that need not be ASCII. `room` must be at least as long as the text. */
function unescape(form: Buffer, from: number, to: number, room: Buffer): string | undefined {
  for (let at = from; at < to; at++) room[at - from] = form[at] === PLUS ? SPACE : (form[at] as number);
  const text = room.toString('utf8', 0, to - from);
  try {
    return decodeURIComponent(text);
  } catch {
    return undefined;
  }
}

/**
 * Converts form parameters to the structure of the JSON protocol: lists become arrays, and maps become objects without
 * a prototype. Like AWS, it accepts gaps in the numbering, a bare `AttributeName=All` for a list of one, and lists
 * without `member`.
 */
export function readQuery(
  parameters: ReadonlyMap<string, string>,
  shape: StructureShape,
): Record<string, unknown> {
  const root: Node = { value: undefined, children: undefined };
  for (const [name, value] of parameters) {
    let node = root;
    for (const part of partsOf(name)) {
      node.children ??= new Map();
      let child = node.children.get(part);
      if (child === undefined) {
        child = { value: undefined, children: undefined };
        node.children.set(part, child);
      }
      node = child;
    }
    node.value = value;
  }
  return readStructure(root, shape);
}

/** Caches split parameter names. Every request repeats them, and cached strings keep their hashes. */
const PARTS = new Map<string, readonly string[]>();
const PARTS_MAX = 2_000;
const PARTS_CHARS_MAX = 200;

function partsOf(name: string): readonly string[] {
  let parts = PARTS.get(name);
  if (parts !== undefined) return parts;
  parts = name.split('.', DEPTH_MAX);
  if (PARTS.size >= PARTS_MAX) PARTS.clear();
  if (name.length <= PARTS_CHARS_MAX) PARTS.set(name, parts);
  return parts;
}

function readStructure(node: Node, shape: StructureShape): Record<string, unknown> {
  const out: Record<string, unknown> = {};
  for (const [name, field] of shape.entries) {
    const wireName = 'flat' in field ? (field.flat ?? name) : name;
    const child = node.children?.get(wireName) ?? node.children?.get(name);
    if (child === undefined) continue;
    const value = readShape(child, field);
    if (value !== undefined) out[name] = value;
  }
  return out;
}

function readShape(node: Node, shape: Shape): unknown {
  switch (shape.kind) {
    case 'scalar':
      return node.value;
    case 'structure':
      return readStructure(node, shape);
    case 'list':
      return readList(node, shape);
    case 'map':
      return readMap(node, shape);
  }
}

function readList(node: Node, shape: ListShape): unknown[] | undefined {
  const holder = node.children?.get('member') ?? node;
  const items = numbered(holder).map((child) => readShape(child, shape.item));
  if (items.length > 0) return items.filter((item) => item !== undefined);
  return node.value === undefined || node.value === '' ? undefined : [node.value];
}

function readMap(node: Node, shape: MapShape): Record<string, unknown> | undefined {
  const holder = node.children?.get('entry') ?? node;
  const entries = numbered(holder);
  // Old clients write `Attribute.Name=…&Attribute.Value=…` for a single entry.
  if (entries.length === 0 && holder.children !== undefined) entries.push(holder);
  const out = Object.create(null) as Record<string, unknown>;
  let found = false;
  for (const entry of entries) {
    const key = half(entry, shape.keyName)?.value;
    const value = half(entry, shape.valueName);
    if (key === undefined) continue;
    out[key] = value === undefined ? emptyOf(shape.value) : readShape(value, shape.value);
    found = true;
  }
  return found ? out : undefined;
}

/**
 * The key or the value of a map entry. SQS writes Name and Value (Key and Value for tags), and SNS uses either letter
 * case. All spellings are accepted everywhere.
 */
function half(entry: Node, name: string): Node | undefined {
  const children = entry.children;
  if (children === undefined) return undefined;
  const exact = children.get(name);
  if (exact !== undefined) return exact;
  const others = /^(key|name)$/i.test(name) ? ['Name', 'Key', 'key', 'name'] : ['Value', 'value'];
  for (const other of others) {
    const child = children.get(other);
    if (child !== undefined) return child;
  }
  return undefined;
}

function emptyOf(shape: Shape): unknown {
  return shape.kind === 'scalar' ? '' : {};
}

/** The children whose names are numbers, in numeric order. */
function numbered(node: Node): Node[] {
  if (node.children === undefined) return [];
  const found: { at: number; child: Node }[] = [];
  for (const [name, child] of node.children) {
    if (/^\d{1,9}$/.test(name)) found.push({ at: Number(name), child });
  }
  return found.sort((a, b) => a.at - b.at).map(({ child }) => child);
}
