// What both scripts share. Their one argument is a JSON object of options.
'use strict';

const assert = require('node:assert/strict');
const { on } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');

const options = JSON.parse(process.argv[2]);

/** Calls the HTTP API, and returns the body of a successful response. */
async function api(method, path, body) {
  const response = await fetch(options.api + path, {
    method,
    headers: { authorization: `Basic ${Buffer.from(options.key).toString('base64')}` },
    body: body && JSON.stringify(body),
  });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
  return JSON.parse(text);
}

/** Collects events from now on. The result waits for the arguments of the next one. */
function queueOf(emitter, event) {
  const events = on(emitter, event);
  return async () => (await events.next()).value;
}

function createJob(id, document) {
  return api('POST', '/jobs', { id, target: { devices: [options.name] }, document });
}

/** Waits until the device's execution of the job has this status, and returns it. */
async function executionWith(job, status) {
  for (;;) {
    const { data } = await api('GET', `/devices/${options.name}/jobs`);
    const execution = data.find((row) => row.job_id === job && row.status === status);
    if (execution) return execution;
    await sleep(50);
  }
}

function run(test) {
  // The first SDK leaves timers behind, and the second one's threads do not keep Node.js running.
  setTimeout(() => assert.fail('the script has not finished in time'), 100_000);
  test().then(
    () => process.stdout.write('passed\n', () => process.exit(0)),
    (error) => {
      console.error(error);
      process.exit(1);
    });
}

module.exports = { api, createJob, executionWith, options, queueOf, run };
