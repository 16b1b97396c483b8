import { OF_BACKUPS } from './backup-definitions.js';
import { HISTOGRAMS, NUMBERS } from './definitions.js';
import type { MetricSources, NamedStore } from './named-store.js';
import { readSources, type DescribedNumber } from './readings.js';
import type { Labels, Sample } from './sample.js';

/** The part of OpenTelemetry's `BatchObservableResult` that memoir uses to report values. */
export interface BatchObserver {
  observe(instrument: never, value: number, attributes?: Labels): void;
}

interface InstrumentOptions {
  readonly description: string;
  readonly unit: string;
}

type BatchCallback = (observer: BatchObserver) => void;

/** The methods of OpenTelemetry's `Meter` that memoir uses. `metrics.getMeter('memoir')` of its API returns one. */
export interface Meter {
  createObservableCounter(name: string, options: InstrumentOptions): object;
  createObservableUpDownCounter(name: string, options: InstrumentOptions): object;
  createObservableGauge(name: string, options: InstrumentOptions): object;
  createHistogram(
    name: string,
    options: InstrumentOptions & { advice: { explicitBucketBoundaries: number[] } },
  ): { record(value: number, attributes?: Labels): void };
  addBatchObservableCallback(callback: BatchCallback, instruments: never[]): void;
  removeBatchObservableCallback(callback: BatchCallback, instruments: never[]): void;
}

/** Creates the instruments of all metrics, and returns a function that ends the measurements. */
export function addInstruments(meter: Meter, sources: MetricSources): () => void {
  const described = [...NUMBERS, ...(sources.backups.length > 0 ? OF_BACKUPS : [])];
  const all = described.map((metric) => new ObservedMetric(metric, createInstrument(meter, metric) as never));
  const instruments = all.map(({ instrument }) => instrument);
  let measured: MetricSources | undefined = sources;
  const observeAll = (observer: BatchObserver): void => {
    const numbers = measured && readSources(measured).numbers;
    for (const one of all) one.observe(observer, numbers?.get(one.metric) ?? []);
    if (measured === undefined) meter.removeBatchObservableCallback(observeAll, instruments);
  };
  meter.addBatchObservableCallback(observeAll, instruments);
  const stopRecording = sources.stores.length > 0 ? recordDurations(meter, sources.stores) : undefined;
  return () => {
    // The callback stays for one more export, in which it ends all series.
    measured = undefined;
    stopRecording?.();
  };
}

/**
 * A metric and its time series. The SDK goes on exporting the last value of a series that is no longer observed
 * (`TemporalMetricProcessor.merge` in @opentelemetry/sdk-metrics), so such a series gets a value that means "none".
 */
class ObservedMetric {
  readonly instrument: never;
  readonly metric: DescribedNumber;
  /** The attributes of all series so far. The SDK keeps them, too. */
  readonly #series = new Map<string, Labels>();

  constructor(metric: DescribedNumber, instrument: never) {
    this.metric = metric;
    this.instrument = instrument;
  }

  observe(observer: BatchObserver, samples: readonly Required<Sample>[]): void {
    const { kind, isTimestamp = false } = this.metric;
    const ended = new Map(this.#series);
    for (const { value, labels } of samples) {
      const attributes = attributesOf(labels);
      const key = JSON.stringify(attributes);
      this.#series.set(key, attributes);
      ended.delete(key);
      observer.observe(this.instrument, value, attributes);
    }
    // An ended counter needs no reset: its last value is still correct.
    if (kind === 'counter') return;
    // Report the current time for an ended timestamp: 0 would look very old, and trigger alerts.
    const none = isTimestamp ? Date.now() / 1000 : 0;
    for (const attributes of ended.values()) observer.observe(this.instrument, none, attributes);
  }
}

function createInstrument(meter: Meter, { kind, openTelemetry, unit, help: description }: DescribedNumber): object {
  const options = { description, unit };
  if (kind === 'counter') return meter.createObservableCounter(openTelemetry, options);
  if (kind === 'sum') return meter.createObservableUpDownCounter(openTelemetry, options);
  return meter.createObservableGauge(openTelemetry, options);
}

/** Records each duration as it occurs, since OpenTelemetry has no observable (asynchronous) histogram. */
function recordDurations(meter: Meter, stores: readonly NamedStore[]): () => void {
  const ends: (() => void)[] = [];
  const { buckets } = stores[0]!.store.stats().writes.durations;
  const advice = { explicitBucketBoundaries: buckets.map(({ limit }) => limit) };
  for (const { openTelemetry, unit, help: description, source } of HISTOGRAMS) {
    const instrument = meter.createHistogram(openTelemetry, { description, unit, advice });
    for (const { name, histograms } of stores) {
      const attributes = attributesOf({ store: name });
      const record = (seconds: number): void => instrument.record(seconds, attributes);
      const listeners = histograms[source]?.listeners;
      listeners?.add(record);
      ends.push(() => listeners?.delete(record));
    }
  }
  return () => {
    for (const end of ends) end();
  };
}

/**
 * Prefixes attribute names with `memoir.` (https://opentelemetry.io/docs/specs/semconv/general/naming/), except for
 * common ones (https://opentelemetry.io/docs/specs/semconv/registry/attributes/error/).
 */
function attributesOf(labels: Labels): Labels {
  return Object.fromEntries(
    Object.entries(labels).map(([name, value]) => [name === 'code' ? 'error.type' : `memoir.${name}`, value]),
  );
}
