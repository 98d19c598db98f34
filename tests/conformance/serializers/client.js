// Confluent's JavaScript serializers, with the arguments, environment, records and output of client.py, which must
// have written CLIENT_DESCRIPTORS. KafkaJS carries the records, because it needs no native library.
const assert = require('node:assert');
const fs = require('node:fs');
const protobuf = require('@bufbuild/protobuf');
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt');
const serdes = require('@confluentinc/schemaregistry');
const avsc = require('avsc');
const { Kafka, logLevel } = require('kafkajs');

const [action, bootstrap, urls, name] = process.argv.slice(2);
const { CLIENT_USER: username, CLIENT_PASSWORD: password, CLIENT_DESCRIPTORS: descriptors } = process.env;
const registry = new serdes.SchemaRegistryClient({
  baseURLs: urls.split(','),
  retriesWaitMs: 10,
  basicAuthCredentials: { credentialsSource: 'USER_INFO', userInfo: `${username}:${password}` },
});
const sasl = { mechanism: 'plain', username, password };
const kafka = new Kafka({ brokers: bootstrap.split(','), ssl: true, sasl, logLevel: logLevel.NOTHING });

const SIDES = { key: serdes.SerdeType.KEY, value: serdes.SerdeType.VALUE };
const ID = 2n ** 53n + 1n;
const COMMON = { address: { city: 'Zürich', zip: 8001 }, weights: [0.5, -2.25] };
const BINARY = { ...COMMON, status: 'PAID', counts: { a: -1 } };
const long = avsc.types.LongType.__with({
  fromBuffer: (buffer) => buffer.readBigInt64LE(),
  toBuffer: (number) => Buffer.from(BigInt64Array.of(number).buffer),
  fromJSON: BigInt,
  toJSON: Number,
  isValid: (number) => typeof number === 'bigint',
  compare: (a, b) => Math.sign(Number(a - b)),
});

async function register(topic, schemaType, extension, reference, key) {
  if (action !== 'write') return;
  const add = (tail, schema, references) => registry.register(`${topic}-${tail}`, { schemaType, schema, references });
  await add('key', key);
  await add('address', fs.readFileSync(`address.${extension}`, 'utf8'));
  const references = [{ name: reference, subject: `${topic}-address`, version: 1 }];
  await add('value', fs.readFileSync(`order.${extension}`, 'utf8'), references);
}

// Each returns the key, the value, and the settings of the serializer and the deserializer.
const FORMATS = {
  async Avro(topic) {
    await register(topic, 'AVRO', 'avsc', 'shop.common.Address', '"string"');
    const bytes = { total: Buffer.of(0xfb, 0x32), token: Buffer.of(0, 255) };
    const value = { ...BINARY, ...bytes, id: ID, placed: 1769903999123456n, due: 19782, note: null };
    const typeHook = (schema) => ((schema.type ?? schema) === 'long' ? long : undefined);
    return { key: 'customer-1', value, writing: { typeHook, useLatestVersion: true }, reading: { typeHook } };
  },
  Protobuf() {
    const files = protobuf.fromBinary(FileDescriptorSetSchema, fs.readFileSync(descriptors));
    const types = protobuf.createFileRegistry(files);
    const value = protobuf.fromJson(types.getMessage('shop.Events.Order'), {
      ...BINARY,
      id: `${ID}`,
      total: { value: '+zI=', precision: 4, scale: 2 },
      placed: '2026-01-31T23:59:59.123456Z',
      due: { year: 2024, month: 2, day: 29 },
      token: 'AP8=',
      account: `${2n ** 64n - 1n}`,
    });
    const key = protobuf.fromJson(types.getMessage('shop.Key'), { customer: 'customer-1' });
    return { key, value, writing: { registry: types, autoRegisterSchemas: true } };
  },
  async Json(topic) {
    await register(topic, 'JSON', 'json', 'address.json', '{"type": "string"}');
    const writing = { useLatestVersion: true, validate: true };
    return { key: 'customer-1', value: { ...COMMON, id: Number(ID) }, writing, reading: { validate: true } };
  },
};

async function write(topic, format, data) {
  const producer = kafka.producer();
  await producer.connect();
  for (const schemaIdSerializer of [serdes.PrefixSchemaIdSerializer, serdes.HeaderSchemaIdSerializer]) {
    const message = { headers: {} };
    for (const [part, side] of Object.entries(SIDES)) {
      const serializer = new serdes[`${format}Serializer`](registry, side, { ...data.writing, schemaIdSerializer });
      const bytes = await serializer.serialize(topic, data[part], message.headers);
      // JSON.stringify cannot write the id's last digit.
      message[part] = Buffer.from(bytes.toString('latin1').replace(`${Number(ID)}`, `${ID}`), 'latin1');
    }
    await producer.send({ topic, messages: [message] });
  }
  await producer.disconnect();
}

// Without classes, and without the empty strings of fields that only one version has.
function plain(datum) {
  if (datum === null || typeof datum !== 'object') return datum;
  return Object.fromEntries(Object.entries(datum).flatMap(([key, each]) => (each === '' ? [] : [[key, plain(each)]])));
}

async function read(topic, format, data) {
  const consumer = kafka.consumer({ groupId: 'unused', maxWaitTimeInMs: 10 });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  const { batch } = await new Promise((eachBatch) => consumer.run({ autoCommit: false, eachBatch }));
  await consumer.disconnect();
  for (const message of batch.messages) {
    for (const [part, side] of Object.entries(SIDES)) {
      const deserializer = new serdes[`${format}Deserializer`](registry, side, { ...data.reading });
      const got = await deserializer.deserialize(topic, message[part], message.headers);
      assert.deepStrictEqual(plain(got), plain(data[part]));
    }
  }
  console.log(`${topic} ${batch.messages.length}`);
}

async function main() {
  for (const [format, prepare] of Object.entries(FORMATS)) {
    const topic = `${name}-${format.toLowerCase()}`;
    await { write, read }[action](topic, format, await prepare(topic));
  }
}

main();
