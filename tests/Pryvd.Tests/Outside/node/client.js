// Uses a daemon with @grpc/grpc-js: `node client.js SOCKET`, one line per check.
'use strict';

const assert = require('node:assert');
const path = require('node:path');
const grpc = require('@grpc/grpc-js');
const loader = require('@grpc/proto-loader');

const protos = path.join(__dirname, '..', '..', '..', '..', 'src', 'pryvd', 'Protocol', 'Protos');
const options = { keepCase: true, defaults: true, enums: String, oneofs: true, includeDirs: [protos] };
const { Vars } = grpc.loadPackageDefinition(loader.loadSync('pryv/v1/var.proto', options)).pryv.v1;

const target = `unix:${process.argv[2]}`;
const plain = new Vars(target, grpc.credentials.createInsecure());
const packed = new Vars(target, grpc.credentials.createInsecure(), { 'grpc.default_compression_algorithm': 2 });

const call = (client, method, request) => new Promise((resolve) =>
  client[method](request, { deadline: Date.now() + 30000 }, (error, response) => resolve({ error, response })));
const set = (client, key, value) => call(client, 'SetVars', { vars: [{ key, json: JSON.stringify(value) }] });
const get = (key) => call(plain, 'GetVar', { key });

const checks = {
  async 'write and read' () {
    assert.ifError((await set(plain, 'node', 'größer')).error);
    assert.strictEqual((await get('node')).response.var.json, '"größer"');
  },
  async 'gzip' () {
    assert.ifError((await set(packed, 'zipped', 'z'.repeat(10_000))).error);
    assert.strictEqual((await get('zipped')).response.var.json.length, 10_002);
  },
  async 'refusal' () {
    const { error } = await get('nobody');
    assert.strictEqual(error.code, grpc.status.NOT_FOUND);
    assert.ok(error.details.includes('nobody'));
  },
  async 'stream and cancellation' () {
    const watch = plain.WatchVars({});
    const end = new Promise(resolve => watch.on('error', resolve));
    watch.once('data', () => watch.cancel());
    assert.strictEqual((await end).code, grpc.status.CANCELLED);
  },
  async 'deadline' () {
    const watch = plain.WatchVars({}, { deadline: Date.now() + 500 });
    watch.resume();
    const error = await new Promise(resolve => watch.on('error', resolve));
    assert.strictEqual(error.code, grpc.status.DEADLINE_EXCEEDED);
  },
  async 'unknown method' () {
    const bytes = () => Buffer.alloc(0);
    const error = await new Promise(resolve => plain.makeUnaryRequest('/no.such/Method', bytes, bytes, {}, resolve));
    assert.strictEqual(error.code, grpc.status.UNIMPLEMENTED);
  },
};

async function main () {
  for (const [name, check] of Object.entries(checks)) {
    try {
      await check();
      console.log(`ok ${name}`);
    } catch (error) {
      console.log(`FAILED ${name}: ${error.stack}`);
    }
  }
  plain.close();
  packed.close();
}

main();
