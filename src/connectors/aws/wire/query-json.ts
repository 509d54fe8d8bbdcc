import { errorSide, type AwsError } from './error.ts';
import type { MapShape, Shape, StructureShape } from './shape.ts';
import type { XmlAnswer } from './xml.ts';

/*
 * Answers of the Query protocol to clients that accept JSON, API Gateway's integrations among them: the structure of the XML
 * with null for what is absent. Two lists of SQS have other names there.
 */

const LIST_NAMES: Readonly<Record<string, string>> = { Messages: 'messages', QueueUrls: 'queueUrls' };

/** Whether the value of an Accept header names JSON. */
export function acceptsJson(accept: string | undefined): boolean {
  return accept?.toLowerCase().includes('application/json') === true;
}

export function writeQueryJsonAnswer(answer: Omit<XmlAnswer, 'namespace'>): string {
  const { operation, output, result, requestId } = answer;
  return JSON.stringify({
    [`${operation}Response`]: {
      ...(output !== undefined && { [`${operation}Result`]: structureOf(result, output) }),
      ResponseMetadata: { RequestId: requestId },
    },
  });
}

export function writeQueryJsonError(error: AwsError, requestId: string): string {
  return JSON.stringify({
    Error: { Code: error.kind.code, Message: error.queryMessage, Type: errorSide(error) },
    RequestId: requestId,
  });
}

function structureOf(value: unknown, shape: StructureShape): Record<string, unknown> {
  const given = asObject(value);
  const out: Record<string, unknown> = {};
  for (const [name, field] of shape.entries) {
    out[field.kind === 'list' ? (LIST_NAMES[name] ?? name) : name] = valueOf(given[name], field);
  }
  return out;
}

function valueOf(value: unknown, shape: Shape): unknown {
  if (value === undefined) return null;
  switch (shape.kind) {
    case 'scalar':
      return value;
    case 'structure':
      return structureOf(value, shape);
    case 'list':
      return (value as readonly unknown[]).map((item) => valueOf(item, shape.item));
    case 'map':
      return mapOf(asObject(value), shape);
  }
}

/** In this format, as in the XML, SQS's maps are lists of names and values. SNS's maps are objects. */
function mapOf(map: Readonly<Record<string, unknown>>, shape: MapShape): unknown {
  const entries = Object.entries(map).map(([key, value]) => [key, valueOf(value, shape.value)] as const);
  return shape.flat === undefined
    ? Object.fromEntries(entries)
    : entries.map(([key, value]) => ({ [shape.keyName]: key, [shape.valueName]: value }));
}

function asObject(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
}
