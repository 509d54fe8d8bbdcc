// Reads constants from the source text, so that a limit need not be exported for the manual's sake.
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { runInNewContext } from 'node:vm';
import ts from 'typescript';

/** The text of each source file, by its path from the repository's root. */
export type Sources = ReadonlyMap<string, string>;

const ROOT = join(import.meta.dirname, '../..');

export function readSources(): Sources {
  const files = ['src', 'web/src'].flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => /(?<!\.test)\.tsx?$/.test(file))
      .map((file) => `${folder}/${file.replaceAll(sep, '/')}`),
  );
  return new Map(files.map((file) => [file, readFileSync(join(ROOT, file), 'utf8')]));
}

/**
 * The value of a top-level constant, or of a part of one, such as `LIMITS.frame.bytesMax`. It may be in any file whose path contains `place`,
 * so it can move within a folder. Throws unless exactly one such file declares it.
 */
export function readConstant(sources: Sources, place: string, reference: string): number {
  const [name = '', ...keys] = reference.split('.');
  const declared = new RegExp(`^(export )?const ${name}\\b`, 'm');
  const found = [...sources].filter(
    ([file, text]) => `/${file}`.includes(`/${place}`) && declared.test(text),
  );
  if (found.length !== 1)
    throw new Error(`${found.length} files in ${place} declare ${name}, and exactly one must`);

  const [file, text] = found[0]!;
  const initializer = ts
    .createSourceFile(file, text, ts.ScriptTarget.Latest, true)
    .statements.filter(ts.isVariableStatement)
    .flatMap((statement) => [...statement.declarationList.declarations])
    .find((declaration) => declaration.name.getText() === name)?.initializer;
  const expression = keys.reduce(selectPart, initializer);
  if (expression === undefined) throw new Error(`${file} has no ${reference}`);

  const arithmetic = expression.getText().replaceAll(/\b[A-Z][A-Z\d_]+\b(\.\w+)*/g, (other) => {
    const isLocal = text.includes(`const ${other.split('.')[0]!} `);
    return String(readConstant(sources, isLocal ? file : place, other));
  });
  const value = Number(runInNewContext(arithmetic));
  if (!Number.isFinite(value)) throw new Error(`${reference} in ${file} is not a number`);
  return value;
}

/** An object's property, or an array's element. */
function selectPart(node: ts.Expression | undefined, key: string): ts.Expression | undefined {
  if (node === undefined) return undefined;
  if (ts.isAsExpression(node) || ts.isSatisfiesExpression(node)) return selectPart(node.expression, key);
  if (ts.isArrayLiteralExpression(node)) return node.elements[Number(key)];
  if (!ts.isObjectLiteralExpression(node)) return undefined;
  return node.properties.filter(ts.isPropertyAssignment).find(({ name }) => name.getText() === key)
    ?.initializer;
}
