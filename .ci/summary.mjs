// Prints the end of a run of the gate: the slowest files, the failures, the times of each stage, and a count of tests.
// Saves the time of each file in `times`, beside this script. The arguments are the folder of results, the exit status,
// and the seconds of the whole run.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

import { DEFAULT, DEFAULT_BUDGET, STAGES } from './stages.mjs';

const TIMES = '.ci/times';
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

files.sort((a, b) => b.ms - a.ms);
mkdirSync(TIMES, { recursive: true });
for (const name of new Set(files.map(({ stage }) => stage))) {
  const lines = files
    .filter(({ stage }) => stage === name)
    .map(({ path, ms }) => `${(ms / 1000).toFixed(1)}\t${path}\n`);
  writeFileSync(join(TIMES, `${name}.tsv`), lines.join(''));
}
if (files.length > 0) console.log(`==== slowest files, from the first test to the last; ${TIMES} has all`);
for (const { stage, path, ms } of files.slice(0, SLOWEST)) print(ms / 1000, `${path} (${stage})`);

if (failures.length > 0) console.log('==== failures');
for (const failure of failures.slice(0, FAILURES)) console.log(failure.split('\n', FAILURE_LINES).join('\n    '));

function printRow(figures, text) {
  console.log(`${figures.map((figure) => String(figure).padStart(8)).join('')}  ${text}`);
}

function printTimes({ name, elapsed, cpu, budget, hasFailed }) {
  const words = [name];
  if (hasFailed) words.push('FAILED');
  if (budget !== undefined && elapsed > budget) words.push('OVER BUDGET');
  printRow([elapsed, cpu, budget ?? ''], words.join(' '));
}

function parseStage(line) {
  const [name, ...figures] = line.split(' ');
  const [elapsed, user, system, code] = figures.map(Number);
  return { name, elapsed, cpu: user + system, budget: STAGES[name]?.budget, hasFailed: code !== 0 };
}

const stages = read('stages').split('\n').filter(Boolean).map(parseStage);
const hasOtherStages = stages.some(({ name }) => name in STAGES && !(name in DEFAULT));
console.log('==== stages, in seconds');
printRow(['elapsed', 'CPU', 'budget'], 'stage');
for (const stage of stages) printTimes(stage);
printTimes({
  name: 'in total',
  elapsed: Number(total),
  cpu: stages.reduce((seconds, { cpu }) => seconds + cpu, 0),
  budget: hasOtherStages ? undefined : DEFAULT_BUDGET,
});
console.log(`${sum.passed} passed, ${sum.failed} failed, ${sum.skipped} skipped`);
