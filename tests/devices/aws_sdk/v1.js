// Shadows and jobs with `aws-iot-device-sdk`, which speaks MQTT 3.1.1 over TLS at QoS 0.
'use strict';

const assert = require('node:assert/strict');
const { EventEmitter, once } = require('node:events');
const { jobs, thingShadow } = require('aws-iot-device-sdk');
const { api, createJob, executionWith, options, queueOf, run } = require('./support');

const { name, port, caPath, certPath, keyPath } = options;

async function connect(clientType) {
  const client = clientType({
    host: '127.0.0.1', servername: 'localhost', port, clientId: name, caPath, certPath, keyPath,
  }, { operationTimeout: 60_000 });
  await once(client, 'connect');
  return client;
}

async function useShadow() {
  const client = await connect(thingShadow);
  await new Promise((resolve, reject) => {
    client.register(name, {}, (error) => (error ? reject(error) : resolve()));
  });
  const nextStatus = queueOf(client, 'status');
  const nextDelta = queueOf(client, 'delta');
  const nextChange = queueOf(client, 'foreignStateChange');
  async function answer(expected, token) {
    const [, outcome, answeredToken, document] = await nextStatus();
    assert.deepEqual([outcome, answeredToken], [expected, token], JSON.stringify(document));
    return document;
  }
  const report = (reported) => client.update(name, { state: { reported } });

  assert.equal((await answer('rejected', client.get(name))).code, 404);
  assert.equal((await answer('accepted', report({ volume: 1 }))).version, 1);
  await api('POST', `/devices/${name}/shadow`, { state: { desired: { volume: 7 } } });
  assert.deepEqual((await nextDelta())[1].state, { volume: 7 });
  assert.equal((await nextChange())[1], 'update');
  assert.deepEqual((await answer('accepted', client.get(name))).state.delta, { volume: 7 });
  // From here on, the SDK sends the last version that it has seen with each request.
  assert.equal((await answer('accepted', report({ volume: 7 }))).version, 3);
  assert.equal((await answer('accepted', client.delete(name))).version, 3);
  assert.equal((await answer('accepted', report({ volume: 2 }))).version, 4);
  await new Promise((resolve) => client.end(false, resolve));
}

async function useJobs() {
  await createJob('first', { operation: 'install', version: '2.4' });
  await executionWith('first', 'QUEUED');
  const client = await connect(jobs);
  const received = new EventEmitter();
  const nextJob = queueOf(received, 'job');
  client.subscribeToJobs(name, (error, job) => {
    assert.ifError(error);
    received.emit('job', job);
  });
  // The SDK does not report the SUBACK of that subscription, but that of a later one.
  await new Promise((resolve) => client.subscribe(`$aws/things/${name}/other`, {}, resolve));
  client.startJobNotifications(name);

  const [first] = await nextJob();
  assert.deepEqual([first.id, first.document.version], ['first', '2.4']);
  first.inProgress({ step: 'download' });
  assert.deepEqual((await executionWith('first', 'IN_PROGRESS')).status_details,
    { step: 'download' });
  await createJob('second', { operation: 'reboot' });
  first.succeeded();
  await executionWith('first', 'SUCCEEDED');

  const [second] = await nextJob();
  assert.deepEqual([second.id, second.operation], ['second', 'reboot']);
  second.failed({ reason: 'busy' });
  await executionWith('second', 'FAILED');
}

run(async () => {
  await useShadow();
  await useJobs();
});
