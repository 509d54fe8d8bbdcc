import type { DescMessage } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import type { MapForm } from '../../../input/files/form.ts';
import { closestName } from '../../../input/files/suggest.ts';
import { SubscriptionSchema, TopicSchema } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { SUBSCRIPTION_FORM, TOPIC_FORM } from './schema.ts';

function mismatches({ fields }: MapForm, message: DescMessage): string[] {
  const real = message.fields.flatMap(({ name, jsonName }) => [name, jsonName]);
  const listed = Object.keys(fields);
  const nested = message.fields.flatMap((field) => {
    const form = fields[field.jsonName];
    const inner = typeof form === 'object' && 'items' in form ? form.items : form;
    return field.message !== undefined && typeof inner === 'object' && 'fields' in inner
      ? mismatches(inner, field.message)
      : [];
  });
  const mistakenForTypos = real.filter(
    (name) => !listed.includes(name) && closestName(name, listed) !== undefined,
  );
  return [...listed.filter((name) => !real.includes(name)), ...mistakenForTypos, ...nested];
}

it('lists only fields of the Pub/Sub API, and reports none of its other fields as a typo', () => {
  expect([
    ...mismatches(TOPIC_FORM, TopicSchema),
    ...mismatches(SUBSCRIPTION_FORM, SubscriptionSchema),
  ]).toEqual([]);
});
