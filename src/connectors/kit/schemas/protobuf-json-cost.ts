import type { DescField, DescMessage } from '@bufbuild/protobuf';
import { isObject } from '../../../base/json.ts';
import type { StepBudget } from '../../../base/step-budget.ts';

/** Steps that the library takes for one JSON value, and for one message apart from its fields. */
const VALUE_STEPS = 12;
const MESSAGE_STEPS = 20;

const fieldsByKey = new WeakMap<DescMessage, ReadonlyMap<string, DescField>>();

/** Charges the budget for what the library will do to read this JSON as the message. Throws `StepLimitError`. */
export function chargeProtobufJson(
  message: DescMessage | undefined,
  json: unknown,
  budget: StepBudget,
): void {
  budget.spend(VALUE_STEPS);
  if (Array.isArray(json)) for (const item of json) chargeProtobufJson(message, item, budget);
  if (!isObject(json)) return;
  // Every field of a new message is initialised, whether or not the JSON has it.
  budget.spend(MESSAGE_STEPS + (message?.fields.length ?? 0));
  const fields = message === undefined ? undefined : fieldsOf(message);
  for (const key of Object.keys(json)) {
    const field = fields?.get(key);
    const value = json[key];
    const values = field?.fieldKind === 'map' && isObject(value) ? Object.values(value) : value;
    // The values of a proto2 enum are searched one by one.
    if (field?.enum?.open === false) {
      budget.spend((Array.isArray(values) ? values.length : 1) * (field.enum.values.length >> 3));
    }
    chargeProtobufJson(field?.message, values, budget);
  }
}

function fieldsOf(message: DescMessage): ReadonlyMap<string, DescField> {
  const known = fieldsByKey.get(message);
  if (known !== undefined) return known;
  const fields = new Map<string, DescField>();
  for (const field of message.fields) fields.set(field.name, field).set(field.jsonName, field);
  fieldsByKey.set(message, fields);
  return fields;
}
