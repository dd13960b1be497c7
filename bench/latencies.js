/**
 * Counts latencies in buckets, because a list of millions of them would slow the generator down.
 *
 * Each power of two microseconds is divided into 64 buckets, so results are off by less than 1.6%.
 */
const cuts = 64;
const cutBits = 6;
/** 2^32 microseconds are more than an hour. */
const bucketCount = (32 - cutBits + 1) * cuts;

export class Latencies {
  count = 0;
  maxMicros = 0;
  #buckets = new Uint32Array(bucketCount);
  add(micros) {
    const whole = Math.min(Math.max(Math.floor(micros), 0), 0xffff_ffff);
    const bucket = bucketOf(whole);
    this.#buckets[bucket] = this.#buckets[bucket] + 1;
    this.count++;
    if (whole > this.maxMicros) this.maxMicros = whole;
  }

  /** Returns the latency that the given share of all operations did not exceed. `share` is in [0, 1]. */
  atMicros(share) {
    let left = Math.ceil(share * this.count);
    for (let bucket = 0; bucket < bucketCount && this.count > 0; bucket++) {
      left -= this.#buckets[bucket];
      if (left <= 0) return Math.min(upperOf(bucket), this.maxMicros);
    }
    return this.maxMicros;
  }
}

/** Values below 64 have one bucket each. Above that, the highest bit and the six bits after it select the bucket. */
function bucketOf(micros) {
  if (micros < cuts) return micros;
  const shift = 31 - Math.clz32(micros) - cutBits;
  return (shift + 1) * cuts + ((micros >>> shift) - cuts);
}

/** Returns the largest number of microseconds that falls into the bucket. */
function upperOf(bucket) {
  if (bucket < cuts) return bucket;
  const shift = Math.floor(bucket / cuts) - 1;
  return ((bucket % cuts) + cuts + 1) * 2 ** shift - 1;
}
