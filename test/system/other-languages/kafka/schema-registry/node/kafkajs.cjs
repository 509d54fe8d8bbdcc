// Writes an order in each format with kafkajs's registry client, and reads those of all clients. See serializers.test.ts.
const { readFileSync } = require('node:fs');
const { text } = require('node:stream/consumers');
const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry');

const ORDER = { id: 'kafkajs', to: { city: 'Oslo' } };
const newClient = () => new SchemaRegistry({ host: process.argv[2] }, { PROTOBUF: { messageName: 'Order' } });

async function write(subject, type, file, references) {
  const schema = readFileSync(`../schemas/${file}`, 'utf8');
  const client = newClient();
  const { id } = await client.register({ type, schema, references }, { subject });
  return (await client.encode(id, ORDER)).toString('hex');
}

async function main() {
  const written = {
    avro: await write('avro-value', 'AVRO', 'order.avsc', [
      { name: 'shop.Address', subject: 'address', version: 1 },
    ]),
    json: await write('json-value', 'JSON', 'order.json'),
    'protobuf without indexes': await write('protobuf-value', 'PROTOBUF', 'order.proto', [
      { name: 'address.proto', subject: 'address.proto', version: 1 },
    ]),
  };
  console.log(JSON.stringify(written));
  const client = newClient();
  const values = [];
  for (const [, data] of JSON.parse(await text(process.stdin)))
    values.push(await client.decode(Buffer.from(data, 'hex')));
  console.log(JSON.stringify(values));
}

void main();
