// Writes an order in each format with Confluent's serializers, and reads those of all clients. See serializers.test.ts.
const { text } = require('node:stream/consumers');
const { create, createFileRegistry, createMutableRegistry, fromJson } = require('@bufbuild/protobuf');
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt');
const registry = require('@confluentinc/schemaregistry');

const ORDER = { id: 'confluent', to: { city: 'Oslo' } };
const { VALUE } = registry.SerdeType;
const newClient = () => new registry.SchemaRegistryClient({ baseURLs: [process.argv[2]] });

/** What protoc would generate from order.proto. */
function orderType() {
  const field = (name, number, typeName) => ({
    name,
    jsonName: name,
    number,
    label: 'LABEL_OPTIONAL',
    ...(typeName ? { type: 'TYPE_MESSAGE', typeName } : { type: 'TYPE_STRING' }),
  });
  const order = { name: 'Order', field: [field('id', 1), field('to', 2, '.shop.Address')] };
  const file = [
    { name: 'address.proto', messageType: [{ name: 'Address', field: [field('city', 1)] }] },
    { name: 'order.proto', dependency: ['address.proto'], messageType: [{ name: 'Cart' }, order] },
  ].map((one) => ({ ...one, package: 'shop', syntax: 'proto3' }));
  return createFileRegistry(fromJson(FileDescriptorSetSchema, { file })).getMessage('shop.Order');
}

async function main() {
  const Order = orderType();
  const latest = { useLatestVersion: true };
  const protobuf = { autoRegisterSchemas: true, registry: createMutableRegistry(Order) };
  const written = {
    avro: await new registry.AvroSerializer(newClient(), VALUE, latest).serialize('avro', ORDER),
    json: await new registry.JsonSerializer(newClient(), VALUE, latest).serialize('json', ORDER),
    protobuf: await new registry.ProtobufSerializer(newClient(), VALUE, protobuf).serialize(
      'protobuf',
      create(Order, ORDER),
    ),
  };
  console.log(
    JSON.stringify(
      Object.fromEntries(Object.entries(written).map(([name, data]) => [name, data.toString('hex')])),
    ),
  );
  const readers = {
    avro: new registry.AvroDeserializer(newClient(), VALUE, {}),
    json: new registry.JsonDeserializer(newClient(), VALUE, {}),
    protobuf: new registry.ProtobufDeserializer(newClient(), VALUE, {}),
  };
  const values = [];
  for (const [name, data] of JSON.parse(await text(process.stdin)))
    values.push(await readers[name].deserialize(name, Buffer.from(data, 'hex')));
  console.log(JSON.stringify(values, (key, value) => (key === '$typeName' ? undefined : value)));
}

void main();
