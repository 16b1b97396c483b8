// Prints the end of a run of the gate: the slowest files, the failures, the time of each stage, and the number of tests.
// The arguments are the folder of results, the exit status, and the seconds of the whole run.
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

const SLOWEST = 20;
const FAILURES = 10;
const FAILURE_LINES = 8;

const [folder, status, total] = process.argv.slice(2);
const read = (name) => readFileSync(join(folder, name), 'utf8');
const print = (seconds, text) => console.log(`${Number(seconds).toFixed().padStart(6)} s  ${text}`);

const files = [];
const failures = [];
const sum = { passed: 0, failed: 0, skipped: 0 };
for (const report of readdirSync(folder).filter((name) => name.endsWith('.json'))) {
  const [stage] = report.split('.');
  const results = JSON.parse(read(report));
  sum.passed += results.numPassedTests;
  sum.failed += results.numFailedTests;
  sum.skipped += results.numPendingTests + results.numTodoTests;
  for (const { name, startTime, endTime, message, assertionResults } of results.testResults) {
    const path = relative('.', name);
    files.push({ stage, path, ms: endTime - startTime });
    if (message) failures.push(`${path}\n${message}`);
    for (const { fullName, failureMessages } of assertionResults.filter((test) => test.status === 'failed'))
      failures.push(`${path} > ${fullName}\n${failureMessages.join('\n')}`);
  }
}
if (status !== '0' && sum.failed === 0) sum.failed = 1; // a step that is not a test

if (files.length > 0) console.log('==== slowest files, from the first test to the last');
for (const { stage, path, ms } of files.sort((a, b) => b.ms - a.ms).slice(0, SLOWEST))
  print(ms / 1000, `${path} (${stage})`);

if (failures.length > 0) console.log('==== failures');
for (const failure of failures.slice(0, FAILURES)) console.log(failure.split('\n', FAILURE_LINES).join('\n    '));

console.log('==== stages');
for (const line of read('stages').split('\n').filter(Boolean)) {
  const [stage, seconds, code] = line.split(' ');
  print(seconds, code === '0' ? stage : `${stage} FAILED`);
}
print(total, 'in total');
console.log(`${sum.passed} passed, ${sum.failed} failed, ${sum.skipped} skipped`);
